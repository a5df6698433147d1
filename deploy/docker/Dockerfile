# The native binary on an image without a shell. From the root of the sources:
#   docker build -f deploy/docker/Dockerfile -t quorate .
FROM mcr.microsoft.com/dotnet/sdk:11.0-resolute AS build
RUN apt-get update && apt-get install -y --no-install-recommends clang zlib1g-dev && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
# The version of the binary. Default: that of Directory.Build.props.
ARG RELEASE
RUN eng/package.sh ${RELEASE:+--version "$RELEASE"} --only native /out && mkdir /data

FROM mcr.microsoft.com/dotnet/runtime-deps:11.0-resolute-chiseled
COPY --from=build /out/quorate /usr/local/bin/quorate
COPY --from=build --chown=$APP_UID:$APP_UID /data /data
# An empty directory for "quorate init", so that a volume at this path belongs to the user.
COPY --from=build --chown=$APP_UID:$APP_UID /data /cluster
USER $APP_UID
# Clients, members. Variables such as QUORATE_REDIS_LISTEN and QUORATE_AMQP_LISTEN open further ports.
EXPOSE 2379 2380
VOLUME /data
ENV QUORATE_DATA_DIR=/data
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["quorate", "health"]
ENTRYPOINT ["quorate"]
CMD ["start"]
