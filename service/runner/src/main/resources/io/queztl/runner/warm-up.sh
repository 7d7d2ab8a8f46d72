# shellcheck shell=sh disable=SC2012,SC2038,SC2086,SC2154
# What containers have the devices and the software CPU do, in brief (WarmUpContainer).
# $0 is a number that chooses the first part, since a run may be stopped at any time.
# $client has the address and the port of WarmUpClient.
/bin/busybox --install -s /bin

files() {
    cd "$1" || exit
    mkdir -p from/a/b to
    for n in $(seq 150); do printf "%${n}00s" >"from/a/b/$n"; done
    tar -c from | tar -x -C to
    chown -R 1:1 to && mv to/from to/moved && ln to/moved/a/b/1 to/link && ln -s link to/symbolic
    ls -lR to | wc
    dd if=/dev/zero of=log bs=300 count=1500
    dd if=/dev/urandom of=large bs=16k count=20 conv=fsync
    dd if=log of=large bs=4k count=50 oflag=direct conv=notrunc
    truncate -s 9 large && fallocate -l 1M large && sync to/moved/a/b/1? to && df .
    for _ in 1 2; do find . -type f | sort | xargs cat | md5sum; done
    rm -r from to large log
}

share() {
    files /data &
    for _ in 1 2 3; do find /bound -type f | xargs cat | wc -c; done
    wait
}

server() {
    (files /tmp && sync) &
    httpd -p 8080 -h /
    for _ in $(seq 10); do
        wget -q -O - http://127.0.0.1:8080/bound/99 | wc -c
        usleep 3000
    done
    wait
}

requests() {
    timeout 120 nc $client -e cat
}

# Long computations run in native mode.
compute() {
    bzip2 </bin/busybox | md5sum &
    seq 50000 | sort -r | awk '{ seen[$1] = NR } END { print length(seen) }'
    wait
}

case $(($0 % 3)) in
    0) server && requests && share && compute ;;
    1) share && compute && requests && server ;;
    2) requests && compute && share && server ;;
esac
