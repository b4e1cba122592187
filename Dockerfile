# One image for all components: the `vltava` binary and Kerberos libraries on a minimal glibc base.
#
#   docker build -t vltava .
#   docker run -p 127.0.0.1:9092:9092 vltava
#
# If the base images are unavailable, override them or use a prebuilt binary (Kerberos libraries must then come from the base):
#
#   DIR/vltava links DIR/vltava-links --target /vltava
#   docker build --build-arg BINARY=prebuilt --build-arg RUNTIME_IMAGE=my/base DIR -f Dockerfile
ARG BUILD_IMAGE=rust:1.100-bookworm
ARG RUNTIME_IMAGE=gcr.io/distroless/cc-debian12:nonroot
ARG BINARY=compiled

FROM ${BUILD_IMAGE} AS compiled
ENV CARGO_PROFILE_RELEASE_LTO=thin
ARG CARGO_ARGUMENTS="--release --package=vltava"
# Shown by `vltava --version`.
ARG VLTAVA_COMMIT
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    rm -f target/*/vltava && \
    cargo build --locked --bin=vltava --features=vltava/full $CARGO_ARGUMENTS && \
    strip -o /vltava target/*/vltava
# Compose files call Kafka's tools by their paths in Confluent's, Apache's and Bitnami's images.
RUN for dir in usr/local/bin usr/bin opt/kafka/bin opt/bitnami/kafka/bin; do \
        /vltava links /image/$dir || exit 1; \
    done && install -D -t /image/usr/share/doc/vltava LICENSE NOTICE
# The HDFS sink loads MIT Kerberos on demand.
RUN mkdir -p /image/usr/lib && mv /vltava /image/ && \
    for name in gssapi_krb5.so.2 krb5.so.3 k5crypto.so.3 krb5support.so.0 com_err.so.2 keyutils.so.1; do \
        cp -L /lib/*-linux-gnu/lib$name /image/usr/lib/ || exit 1; \
    done

FROM scratch AS prebuilt
COPY vltava /image/vltava
# The pattern makes the directory optional.
COPY vltava-links* /image/usr/local/bin/
COPY vltava-links* /image/usr/bin/
COPY vltava-links* /image/opt/kafka/bin/
COPY vltava-links* /image/opt/bitnami/kafka/bin/

FROM ${BINARY} AS binary

FROM ${RUNTIME_IMAGE}
COPY --from=binary --chmod=0755 /image/ /
# The base image's `nonroot` user. Kubernetes can only verify a numeric id.
USER 65532:65532
# WORKDIR creates the default data directories for that user without a shell. A named volume inherits
# their owner.
WORKDIR /var/lib/kafka/data
WORKDIR /bitnami/kafka/data
WORKDIR /home/nonroot
EXPOSE 9092
ENTRYPOINT ["/vltava"]
CMD ["broker", "--from-env"]
