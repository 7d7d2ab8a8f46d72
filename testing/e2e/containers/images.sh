#!/bin/bash
# images.sh REGISTRY ARCHIVE: images of the servers in the archive of compose/images/debian.sh, with the
# names and ways of the well-known ones, into a registry. They are built in the current folder.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export BUILDAH_ISOLATION=chroot
buildah() { command buildah --root "$PWD/store" --runroot "$PWD/run" --storage-driver vfs "$@"; }
# Without root, the store has files of subordinate ids, which the user cannot delete directly.
trap 'if [ $EUID = 0 ]; then rm -rf store; else command buildah unshare rm -rf store; fi' EXIT

# image NAME OPTIONS...: the container as it is, with these settings, into the registry
image() {
    local name=$1 registry=$2
    shift 2
    buildah config "$@" "$container" >/dev/null
    buildah commit -q "$container" "$name" >/dev/null
    buildah push -q --tls-verify=false "$name" "docker://$registry/$name"
}

container=$(buildah from scratch)
buildah add -q "$container" "$2" / >/dev/null
buildah copy -q "$container" "$here/postgres.sh" /usr/local/bin/docker-entrypoint.sh >/dev/null
# The images share this layer, which is then packed and sent only once.
buildah commit -q --rm "$container" base >/dev/null
container=$(buildah from --pull-never base)
paths=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

image socat:1 "$1" --cmd '["socat"]'
image redis:7 "$1" --port 6379 --cmd '["redis-server","--protected-mode","no","--bind","0.0.0.0"]'
image nginx:1 "$1" --port 6379- --port 80 --stop-signal SIGQUIT \
    --cmd '["nginx","-g","daemon off;"]'
image postgres:15 "$1" --port 80- --port 5432 --stop-signal SIGINT \
    --env "PATH=/usr/lib/postgresql/15/bin:$paths" --env PGDATA=/var/lib/postgresql/data \
    --env LANG=C.UTF-8 --volume /var/lib/postgresql/data \
    --entrypoint '["docker-entrypoint.sh"]' --cmd '["postgres"]'
