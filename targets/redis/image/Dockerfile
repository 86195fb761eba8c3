# The image of Redis for machines without an image registry and without micromamba. It has Debian's
# packages. As in the official image, the user is redis, who owns /data.
FROM debian:bookworm-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends redis-server redis-sentinel redis-tools \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o redis -g redis /data
