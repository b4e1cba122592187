# One image for everything that runs: the `vltava` binary and Kerberos' libraries, on a base with glibc and nothing else.
#
#   docker build -t vltava .
#
# Where the base images cannot be pulled, name others, or bring a binary built outside (that image has Kerberos' libraries only if its base has):
#
#   docker build --build-arg BINARY=prebuilt --build-arg RUNTIME_IMAGE=my/base FOLDER-WITH-vltava -f Dockerfile
ARG BUILD_IMAGE=rust:1.95-bookworm
ARG RUNTIME_IMAGE=gcr.io/distroless/cc-debian12:nonroot
ARG BINARY=compiled

FROM ${BUILD_IMAGE} AS compiled
ARG CARGO_ARGUMENTS="--release --package=vltava"
# Shown by `vltava --version`.
ARG VLTAVA_COMMIT
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    rm -f target/*/vltava && \
    cargo build --locked --bin=vltava --features=vltava/full $CARGO_ARGUMENTS && \
    strip -o /vltava target/*/vltava
# The HDFS sink loads MIT's Kerberos when a connector asks for it.
RUN mkdir -p /image/usr/lib && mv /vltava /image/ && \
    for name in gssapi_krb5.so.2 krb5.so.3 k5crypto.so.3 krb5support.so.0 com_err.so.2 keyutils.so.1; do \
        cp -L /lib/*-linux-gnu/lib$name /image/usr/lib/ || exit 1; \
    done

FROM scratch AS prebuilt
COPY vltava /image/vltava

FROM ${BINARY} AS binary

FROM ${RUNTIME_IMAGE}
COPY --from=binary --chmod=0755 /image/ /
# The same number as the base's `nonroot`, written as a number: Kubernetes cannot check a name.
USER 65532:65532
ENTRYPOINT ["/vltava"]
