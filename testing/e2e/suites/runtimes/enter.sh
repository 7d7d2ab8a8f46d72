#!/bin/sh
# enter.sh TREE PROGRAMS COMMAND: runs a shell command in a tree of Debian's packages, in a copy of
# the folder PROGRAMS. RuntimesTest uses it in a guest, and in namespaces on the host.
set -eu
PATH=$PATH:/usr/sbin:/sbin
mount -t proc proc "$1/proc"
mount -o rbind /dev "$1/dev"
mount -t tmpfs tmp "$1/tmp"
cp "$2"/* "$1/tmp"
exec chroot "$1" /usr/bin/env -i -C /tmp HOME=/tmp PATH=/usr/bin:/bin:/usr/lib/jvm/java-17-openjdk-amd64/bin \
    sh -c "$3"
