# docker build -t odradek . && docker run -p 9092:9092 -v odradek:/var/lib/odradek odradek
# See docs/getting-started/containers.md. "npm run release" builds the image from deploy/image/ too, and takes
# its configuration from the last stage of this file.
FROM node:26-trixie-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev
WORKDIR /build
COPY . .
RUN npm ci && npm pack --ignore-scripts --pack-destination /tmp

FROM node:26-trixie-slim
COPY deploy/image /tmp/build/deploy/image
RUN apt-get update \
  && apt-get install -y --no-install-recommends $(sed 's/#.*//' /tmp/build/deploy/image/packages.txt) \
  && rm -rf /var/lib/apt/lists/*
COPY src/cli/kafka-tools/names.ts /tmp/build/src/cli/kafka-tools/names.ts
COPY package-lock.json /tmp/build/package-lock.json
COPY --from=build /tmp/odradek-*.tgz /tmp/build/odradek.tgz
RUN node /tmp/build/deploy/image/install.ts / /tmp/build/odradek.tgz \
  && rm -rf /tmp/build /tmp/node-compile-cache /root/.npm
USER 1000
WORKDIR /var/lib/odradek
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Selects the defaults in src/config/sources/container/. ENV KAFKA_... would override a mounted file.
ENV ODRADEK_PROFILE=container
EXPOSE 9092
# Do not add /var/lib/kafka/data: its anonymous volume would hide a volume mounted on /var/lib/kafka.
VOLUME /var/lib/odradek
HEALTHCHECK --interval=10s --start-period=60s CMD ["/usr/local/libexec/odradek/healthcheck"]
ENTRYPOINT ["/usr/local/libexec/odradek/entrypoint"]
