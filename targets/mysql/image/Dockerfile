# The image of MariaDB for machines without an image registry. It has Debian's
# packages, Galera, and the programs for Galera's state transfers. As in the
# official image, the user is mysql, and the data is in /var/lib/mysql.
# /capstan-template is an empty data folder, because creating one takes seconds
# at each start.
FROM debian:bookworm-slim
ENV LANG=C.UTF-8
# Each release of Debian has one series of MariaDB. A newer one brings the libraries that it needs.
ARG VERSION
RUN offered() { apt-cache policy mariadb-server | sed -n 's/^ *Candidate: [0-9]*:\([0-9.]*\).*/\1./p'; } \
 && wanted() { case $(offered) in "$VERSION".*) ;; *) echo "Debian has MariaDB $(offered)" && false ;; esac; } \
 && apt-get update -qq \
 && { wanted || { sed -i 's/bookworm/trixie/g' $(find /etc/apt/sources.list* -type f) && apt-get update -qq && wanted; }; } \
 && export DEBIAN_FRONTEND=noninteractive \
 && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
 && apt-get install -y --no-install-recommends \
    mariadb-server mariadb-client mariadb-backup galera-4 rsync socat lsof procps iproute2 \
 && rm -rf /var/lib/apt/lists/* /var/lib/mysql /usr/sbin/policy-rc.d \
 && install -d -o mysql -g mysql -m 1777 /var/lib/mysql \
 && install -d -o mysql -g mysql -m 755 /capstan-template \
 && mariadb-install-db --no-defaults --user=mysql --datadir=/capstan-template \
    --auth-root-authentication-method=normal --skip-test-db --innodb-log-file-size=32M >/dev/null \
 && chown -R mysql:mysql /capstan-template
