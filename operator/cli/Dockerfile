# Image of the command line and the console, with the programs that `shardway up` starts: docker build -f operator/cli/Dockerfile -t shardway/shardway:0.3.0 .
# `cargo xtask release` needs no Docker. It writes an equivalent image, with the licences of the dependencies.
FROM --platform=$BUILDPLATFORM node:22.23.1-bookworm-slim@sha256:6c74791e557ce11fc957704f6d4fe134a7bc8d6f5ca4403205b2966bd488f6b3 AS page
WORKDIR /web
COPY operator/user/console/web/.npmrc operator/user/console/web/package.json operator/user/console/web/package-lock.json ./
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund
COPY operator/user/console/web/ ./
RUN npm run build

FROM rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1 AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends protobuf-compiler libprotobuf-dev \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
# This stage has no Node.js, so the build script cannot build the page.
COPY --from=page /web/dist/page /page
ENV SHARDWAY_BUILT_PAGE=/page
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    cargo build --locked --profile dist-control --package operator-cli \
 && cargo build --locked --profile dist --package shard-proxy \
 && mkdir /programs \
 && cp target/dist-control/shardway target/dist/shard-proxy /programs/ \
 && ln -s shardway /programs/operator

# glibc, a CA bundle and a user that is not root; no shell.
FROM gcr.io/distroless/cc-debian12:nonroot@sha256:9dac0a79194e45a7da0158a9c6da57b217585af0786db3845d1f0ec1a0dd182f
COPY --from=build /programs/ /usr/local/bin/
USER 65532:65532
# The home folder of the base image is closed to other users, and OpenShift assigns another one.
ENV HOME=/tmp
WORKDIR /tmp
ENTRYPOINT ["/usr/local/bin/shardway"]
