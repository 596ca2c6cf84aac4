# Image of the command line and the console, with the programs that `shardway up` starts: docker build -f operator/cli/Dockerfile -t shardway/shardway:0.1.0 .
# `cargo xtask release` needs no Docker. It writes an equivalent image, with the licences of the dependencies.
FROM --platform=$BUILDPLATFORM node:22-bookworm-slim AS page
WORKDIR /web
COPY operator/console/web/package.json operator/console/web/package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY operator/console/web/ ./
RUN npm run build

FROM rust:1.95.0-bookworm AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends protobuf-compiler libprotobuf-dev cmake clang \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
COPY --from=page /web/dist/page operator/console/web/dist/page
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    cargo build --locked --profile dist-control --package operator-cli --package operator \
 && cargo build --locked --profile dist --package shard-proxy \
 && mkdir /programs \
 && cp target/dist-control/shardway target/dist-control/operator target/dist/shard-proxy /programs/

# glibc, a CA bundle and a user that is not root; no shell.
FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /programs/ /usr/local/bin/
USER 65532:65532
# The home folder of the base image is closed to other users, and OpenShift assigns another one.
ENV HOME=/tmp
WORKDIR /tmp
ENTRYPOINT ["/usr/local/bin/shardway"]
