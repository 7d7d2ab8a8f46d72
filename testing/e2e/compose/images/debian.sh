#!/bin/sh
# debian.sh FILE: writes a tar archive of Debian with all programs that these projects, and the
# one in testing/e2e/containers, use.
# The packages' own scripts make a database, which the images are to make when they start.
# shellcheck disable=SC2016 # mmdebstrap sets $1 for its hook
exec mmdebstrap --quiet --variant=essential --format=tar \
    --include=postgresql-15,redis-server,nginx-light,socat,curl,make,tcc,libc6-dev \
    --include=python3-flask,python3-watchdog,python3-redis,python3-docker \
    --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/lib/*/libLLVM*' \
    --customize-hook='rm -rf "$1"/var/lib/postgresql/15' \
    bookworm "$1"
