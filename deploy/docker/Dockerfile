# An image with gyred, gyre and both gateways. Build it from the root of the tree: docker build -f deploy/docker/Dockerfile -t gyre .
FROM debian:12 AS build
WORKDIR /src
COPY deploy/install-packages deploy/install-toolchain deploy/packages deploy/dynamodb-packages deploy/
COPY --from=mambaorg/micromamba:2 /usr/bin/micromamba /usr/local/bin/
RUN echo ca-certificates | deploy/install-packages /dev/stdin deploy/packages deploy/dynamodb-packages && deploy/install-toolchain
COPY . .
# Each compiler needs 3 GB, so the memory limits their number. This argument overrides that.
ARG CMAKE_BUILD_PARALLEL_LEVEL
RUN cmake --preset release -DGYRE_BUILD_TESTS=OFF -DGYRE_COLD_OPTIMISATION=-O2 \
    && ninja -C build -j "$(root=. bash -c '. deploy/build.sh && build_jobs')" gyre_installable \
    && for part in server cli dynamodb http; do cmake --install build --prefix /usr/local --strip --component $part || exit; done
# What the programs are linked to, by the package that brings it. dpkg knows some libraries of /usr/lib under /lib.
RUN ldd /usr/local/bin/gyre* | awk '$2 == "=>" && $3 !~ "^/usr/local/" { print $3 }' | sort -u | xargs realpath --canonicalize-existing \
    | sed 's|^/usr|*|' | xargs dpkg-query --search >/owners && cut -d: -f1 /owners | sort -u >/runtime-packages

FROM debian:12-slim
# The init containers of the Helm chart use curl, jq, openssl and gyre-certs.
RUN --mount=from=build,source=/runtime-packages,target=/runtime-packages \
    apt-get update && xargs apt-get install --yes --no-install-recommends ca-certificates curl jq openssl </runtime-packages \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/bin/gyred /usr/local/bin/gyre /usr/local/bin/gyre-dynamodb /usr/local/bin/gyre-http /usr/local/bin/
COPY --from=build /usr/local/lib/gyre /usr/local/lib/gyre
COPY deploy/certs /usr/local/bin/gyre-certs
RUN gyred --version && gyre version && gyre-dynamodb --version && gyre-http --version
RUN install --directory --owner=65532 --group=65532 --mode=0750 /var/lib/gyre
# By number, so that Kubernetes can see that it is not root.
USER 65532:65532
ENV GYRE_NODE_DATA_DIR=/var/lib/gyre
VOLUME /var/lib/gyre
EXPOSE 7400 7401 7402
STOPSIGNAL SIGTERM
ENTRYPOINT ["gyred"]
