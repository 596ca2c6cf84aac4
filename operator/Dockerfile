# Image of the operator: docker build -f operator/Dockerfile -t shardway/operator:0.3.0 .
# `cargo xtask release` needs no Docker. It writes an equivalent image, with the licences of the dependencies.
FROM rust:1.95.0-bookworm@sha256:6258907abe69656e41cd992e0b705cdcfabcbbe3db374f92ed2d47121282d4a1 AS build
RUN apt-get update \
 && apt-get install -y --no-install-recommends protobuf-compiler libprotobuf-dev \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    cargo build --locked --profile dist-control --package operator \
 && cp target/dist-control/operator /operator

# glibc, a CA bundle and a user that is not root; no shell.
FROM gcr.io/distroless/cc-debian12:nonroot@sha256:9dac0a79194e45a7da0158a9c6da57b217585af0786db3845d1f0ec1a0dd182f
COPY --from=build /operator /usr/local/bin/operator
USER 65532:65532
# The home folder of the base image is closed to other users, and OpenShift assigns another one.
ENV HOME=/tmp
WORKDIR /tmp
ENTRYPOINT ["/usr/local/bin/operator"]
