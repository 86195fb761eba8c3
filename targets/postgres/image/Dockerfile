# The image of PostgreSQL for machines without an image registry. It has
# Debian's packages: 15 from Debian 12, or 17 from Debian 13. As in the official image, the
# user is postgres, PGDATA is set, and the server's programs are in the PATH.
FROM debian:bookworm-slim
ENV LANG=C.UTF-8
ARG VERSION
RUN { [ "$VERSION" = 15 ] || sed -i 's/bookworm/trixie/g' $(find /etc/apt/sources.list* -type f); } \
 && apt-get update \
 && export DEBIAN_FRONTEND=noninteractive \
 && apt-get install -y --no-install-recommends postgresql-common \
 && sed -ri 's/^#?create_main_cluster.*/create_main_cluster = false/' /etc/postgresql-common/createcluster.conf \
 && apt-get install -y --no-install-recommends "postgresql-$VERSION" \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o postgres -g postgres -m 1777 /var/lib/postgresql/data
ENV PATH=/usr/lib/postgresql/$VERSION/bin:$PATH PGDATA=/var/lib/postgresql/data
