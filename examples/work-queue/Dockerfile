# From the root of the repository, since the app takes the crate `client` from there:
#
#   docker build -f examples/work-queue/Dockerfile -t work-queue:1 .
FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --release --manifest-path examples/work-queue/Cargo.toml --target-dir /target

FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /target/release/work-queue /work-queue
USER 65532:65532
ENTRYPOINT ["/work-queue"]
