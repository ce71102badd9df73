# Single-node broker: docker build -t odradek . && docker run -p 9092:9092 -v odradek:/var/lib/odradek odradek
# Configure it with Kafka's environment variables, e.g. -e KAFKA_NUM_PARTITIONS=3. See docs/guides/operations.md.
FROM node:24-bookworm-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev
WORKDIR /build
COPY . .
RUN npm ci && npm pack --ignore-scripts --pack-destination /tmp

FROM node:24-bookworm-slim
# Optional; the addon uses them to validate LZ4 and Snappy batches.
RUN apt-get update && apt-get install -y --no-install-recommends liblz4-1 libsnappy1v5 && rm -rf /var/lib/apt/lists/*
COPY --from=build /tmp/odradek-*.tgz /tmp/odradek.tgz
RUN npm install --global --ignore-scripts /tmp/odradek.tgz && rm /tmp/odradek.tgz
RUN mkdir --parents /var/lib/odradek && chown node:node /var/lib/odradek
USER node
WORKDIR /var/lib/odradek
# Selects the defaults in src/config/sources/container-profile.ts. ENV KAFKA_... lines would override a mounted configuration file.
ENV ODRADEK_PROFILE=container
EXPOSE 9092
VOLUME /var/lib/odradek
HEALTHCHECK --start-period=60s CMD ["node", "-e", "fetch('http://127.0.0.1:9644/healthz').then((a) => process.exit(a.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["odradek"]
