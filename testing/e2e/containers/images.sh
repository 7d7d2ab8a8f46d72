#!/bin/bash
# images.sh REGISTRY ARCHIVE: images of the servers in the archive of compose/images/debian.sh, with the
# names and ways of the well-known ones, into a registry. They are built in the current folder.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
registry=$1
trap 'rm -rf layout' EXIT

# image NAME:TAG OPTIONS...: the shared layers with these settings, into the registry
image() {
    local name=$1
    shift
    umoci config --image layout:base --tag "${name%:*}" "$@"
    skopeo --insecure-policy copy -q --dest-tls-verify=false "oci:layout:${name%:*}" "docker://$registry/$name"
}

# words OPTION WORD...: sets $words to the option for each word.
words() {
    local option=$1 word
    shift
    words=()
    for word; do words+=("$option=$word"); done
}

umoci init --layout layout
umoci new --image layout:base
umoci raw add-layer --image layout:base "$2"
umoci insert --rootless --image layout:base "$here/postgres.sh" /usr/local/bin/docker-entrypoint.sh
paths=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
umoci config --image layout:base --config.env "PATH=$paths"

image socat:1 --config.cmd=socat
words --config.cmd redis-server --protected-mode no --bind 0.0.0.0
image redis:7 --config.exposedports=6379/tcp "${words[@]}"
words --config.cmd nginx -g 'daemon off;'
image nginx:1 --config.exposedports=80/tcp --config.stopsignal=SIGQUIT "${words[@]}"
image postgres:15 --config.exposedports=5432/tcp --config.stopsignal=SIGINT \
    --config.env="PATH=/usr/lib/postgresql/15/bin:$paths" --config.env=PGDATA=/var/lib/postgresql/data \
    --config.env=LANG=C.UTF-8 --config.volume=/var/lib/postgresql/data \
    --config.entrypoint=docker-entrypoint.sh --config.cmd=postgres
