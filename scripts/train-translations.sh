#!/bin/bash
# Runs a container of the stock busybox that does what most containers do, so that the cache has
# translations of that part of the kernel. scripts/train-aot.sh puts them into the package.
#
#   usage: train-translations.sh SOCKET BUSYBOX
set -euo pipefail
socket=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

api() {
    curl --fail --silent --show-error --max-time 600 --unix-socket "$socket" -X POST "http://engine/$1" "${@:2}"
}

until [ -S "$socket" ] || [ $SECONDS -gt 300 ]; do sleep 1; done

mkdir -p "$work"/image/{bin,etc,tmp}
install -m 755 "$2" "$work/image/bin/busybox"
ln -s busybox "$work/image/bin/sh"
cat >"$work/image/train" <<'SCRIPT'
/bin/busybox --install -s /bin
httpd -p 8080 -h /
for place in /tmp /data /dev/shm; do
    cd $place
    mkdir -p from/a/b to
    for n in $(seq 30); do seq ${n}00 >from/a/b/$n; done
    tar -c from /bin | tar -x -C to
    chown -R 1:1 to && chmod -R go-r to && mv to/from to/moved && ln to/moved/a/b/1 to/link
    find to -type f | sort | xargs cat | md5sum
    fallocate -l 1M large && dd if=/dev/urandom of=large bs=16k count=200 conv=fsync,notrunc
    dd if=large of=large bs=4k count=20 oflag=direct conv=notrunc
    truncate -s 9 large && mkfifo pipe && sync && df . && ls -lR to
    for host in 127.0.0.1 '[::1]' "$(hostname)"; do timeout 9 wget -q -O page "http://$host:8080/bin/busybox"; done
    rm -r from to large page pipe
done >/dev/null 2>&1
{ ps && free && ip address && nslookup localhost && cat /proc/self/[ms][at]* /proc/cpuinfo /sys/fs/cgroup/*.max; } >/dev/null 2>&1
setpriv --nnp sleep 0.1
killall httpd
echo done
SCRIPT
tar -C "$work/image" --owner=0 --group=0 -cf "$work/image.tar" .
api 'images/create?fromSrc=-&repo=training' --data-binary "@$work/image.tar" >/dev/null

# The first run boots the guest, and the second restores it.
for name in first second; do
    api "containers/create?name=$name" -H 'Content-Type: application/json' \
        -d '{"Image": "training", "Cmd": ["/bin/sh", "/train"], "Volumes": {"/data": {}}}' >/dev/null
    api "containers/$name/start"
    api "containers/$name/wait" | grep -q '"StatusCode": *0'
done
