#!/bin/sh
# debian.sh FILE: writes a tar archive of Debian with all programs that the projects use.
# shellcheck disable=SC2016 # mmdebstrap sets $1 for its hook
exec mmdebstrap --quiet --variant=essential --format=tar \
    --include=postgresql-15,redis-server,nginx-light,curl,make,tcc,libc6-dev \
    --include=python3-flask,python3-watchdog,python3-redis,python3-docker \
    --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/doc/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/lib/*/libLLVM*' \
    --customize-hook='rm -rf "$1"/var/lib/postgresql/15 "$1"/etc/nginx/sites-enabled/*' \
    bookworm "$1"
