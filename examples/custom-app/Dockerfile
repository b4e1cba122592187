# From the root of the repository, since the app takes the crate `streams` from there:
#
#   docker build -f examples/custom-app/Dockerfile -t anagrams:1 .
FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --release --manifest-path examples/custom-app/Cargo.toml --target-dir /target

FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /target/release/custom-app /custom-app
USER 65532:65532
# The operator supplies the arguments.
ENTRYPOINT ["/custom-app"]
