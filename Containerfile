# An image of one node, made from the Debian packages:
#
#     scripts/package
#     docker build -f Containerfile -t redynamo build/packages      # or podman, or buildah
#
# doc/start/install.md says how to run it.
ARG BASE=debian:12-slim
FROM $BASE

# The user has a fixed number, so that a volume fits every build of the image.
RUN --mount=type=bind,target=/packages \
    groupadd --system --gid 999 redynamo \
    && useradd --system --uid 999 --gid 999 --home-dir /var/lib/redynamo --shell /usr/sbin/nologin redynamo \
    && apt-get update \
    && apt-get install -y --no-install-recommends \
        /packages/redynamo-server_*.deb /packages/redynamo-tools_*.deb redis-tools \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/* \
    && printf '\n# Others are served once requirepass and cluster-secret are set.\nbind * -::*\n' \
        >>/etc/redynamo/redynamo.conf

USER 999:999
VOLUME /var/lib/redynamo
EXPOSE 6379 16379
ENTRYPOINT ["redynamo-server", "/etc/redynamo/redynamo.conf"]
