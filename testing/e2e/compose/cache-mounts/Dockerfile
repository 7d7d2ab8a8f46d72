# syntax=docker/dockerfile:1
ARG RELEASE=12
FROM debian:${RELEASE} AS build
RUN --mount=type=bind,source=src,target=/src \
    --mount=type=cache,target=/objects,sharing=locked \
    --mount=type=secret,id=licence,required=true \
    --mount=type=tmpfs,target=/tmp \
    test -s /run/secrets/licence && make -C /objects -f /src/Makefile && cp /objects/greeter /greeter

FROM debian:${RELEASE}
RUN useradd --uid 10001 app
COPY --link --from=build --chmod=555 /greeter /usr/local/bin/
USER app
ENTRYPOINT ["greeter"]
