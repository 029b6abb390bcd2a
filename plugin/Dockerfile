# Builds RabbitMQ Hot Backup from a checkout, with nothing installed but Docker. From the top of the checkout:
#
#   docker build -f plugin/Dockerfile -t rabbitmq-hot-backup:3.0.0 .       the image, for amd64 or arm64 (--platform)
#   docker build -f plugin/Dockerfile --target dist --output build/dist .  the archive, the packages and the OCI image

# Modules do not depend on the architecture. Debian 12 compiles those for Erlang/OTP 25.
FROM --platform=$BUILDPLATFORM docker.io/library/erlang:23-slim AS otp-23
COPY plugin /src/plugin
RUN sh /src/plugin/modules.sh /ebin-23 /tmp/behaviours

FROM --platform=$BUILDPLATFORM docker.io/library/erlang:27-slim AS otp-27
COPY plugin /src/plugin
RUN sh /src/plugin/modules.sh /ebin-27 /tmp/behaviours

# It installs GCC 16 and CMake 4.4. Its program is for the same architecture as the stage `build`.
FROM --platform=linux/amd64 docker.io/mambaorg/micromamba:2 AS micromamba-for-amd64
FROM --platform=$BUILDPLATFORM docker.io/mambaorg/micromamba:2 AS micromamba-for-arm64
FROM micromamba-for-$TARGETARCH AS micromamba

# An amd64 machine cross-compiles for arm64. An arm64 machine builds for amd64 under emulation.
FROM --platform=linux/amd64 docker.io/library/debian:12-slim AS for-amd64
FROM --platform=$BUILDPLATFORM docker.io/library/debian:12-slim AS for-arm64

FROM for-$TARGETARCH AS build
WORKDIR /src
COPY tests/packages.sh tests/default_rabbitmq tests/
RUN sh tests/packages.sh release && sh tests/packages.sh busybox
COPY --from=micromamba /bin/micromamba /usr/local/bin/
RUN sh tests/packages.sh toolchain
ENV PATH=/root/.cache/rabbitmq-hot-backup/toolchain:$PATH
COPY --from=otp-23 /ebin-23 /ebin-23
COPY --from=otp-27 /ebin-27 /ebin-27
COPY . .
ARG TARGETARCH
# Emulators cannot run Erlang's JIT with its usual two mappings of the code.
RUN ERL_FLAGS="+JPperf true" sh plugin/release.sh $([ "$TARGETARCH" = amd64 ] || echo --arm64) /ebin-23 /ebin-27
RUN sh plugin/packaging/image_root.sh build/dist/*.tar.gz /image

FROM scratch AS dist
COPY --from=build /src/build/dist/ /

FROM scratch AS image
COPY --from=build /image/ /
LABEL org.opencontainers.image.title="RabbitMQ Hot Backup"
ENV PATH=/usr/local/bin:/bin
USER 999:999
CMD ["rabbitmq-hot-backup", "--help"]
