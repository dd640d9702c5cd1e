# docker build -f deploy/Dockerfile -t retrograph .
# docker run -v retrograph:/var/lib/retrograph retrograph
#
# It listens on the loopback address of its container, as nothing is served to other machines in plain
# text unasked. To publish a port, give it a certificate, or say that plain text is fine:
#
# docker run -p 7687:7687 -v retrograph:/var/lib/retrograph -v /etc/retrograph:/etc/retrograph:ro \
#   -e RETROGRAPH_BOLT_LISTEN=0.0.0.0:7687 -e RETROGRAPH_TLS_CERTIFICATE=/etc/retrograph/server.crt \
#   -e RETROGRAPH_TLS_KEY=/etc/retrograph/server.key retrograph
#
# The password of the first user: docker exec CONTAINER cat /var/lib/retrograph/data/admin.credential
FROM rust:1.100-bookworm AS build
RUN apt-get update \
 && apt-get install --yes --no-install-recommends clang libjemalloc-dev liblz4-dev libzstd-dev python3 \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
RUN scripts/notices.py THIRD-PARTY-NOTICES
RUN scripts/rocksdb.sh && cargo build --release --locked --package retrograph-cli

FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates curl libstdc++6 \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --system --uid 10001 --home-dir /var/lib/retrograph --create-home retrograph
COPY --from=build /src/target/release/retrograph /usr/local/bin/retrograph
COPY --from=build /src/LICENSE /src/THIRD-PARTY-NOTICES /usr/share/doc/retrograph/
USER 10001:10001
ENV RETROGRAPH_DATA=/var/lib/retrograph/data \
    RETROGRAPH_HTTP_LISTEN=127.0.0.1:7474
VOLUME /var/lib/retrograph
EXPOSE 7687
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["curl", "--fail", "--silent", "http://127.0.0.1:7474/health/ready"]
ENTRYPOINT ["retrograph"]
CMD ["serve"]
