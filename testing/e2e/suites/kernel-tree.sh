#!/bin/sh
# No suite but a built tree of Debian's linux-source, as a kernel developer has it. Its configuration is that of the
# small kernel, with VirtIO and a selftest as modules, and with GDB's scripts. Prints tree=FOLDER.
set -eu
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

need gcc make flex bison bc xz perl
configuration() { cat "${suites:?}/small-kernel/config" "$suites/kernel-tree/config"; }
tree=${cache:?}/kernel-tree.$(configuration | cksum | cut -d " " -f 1)
if [ ! -e "$tree/.built" ]; then
    rm -rf "$cache"/kernel-tree.*
    apt_setup
    packages "$cache/linux-source" "$(apt-cache show --no-all-versions linux-source |
        sed -n 's/^Depends: \(linux-source-[^ ,]*\).*/\1/p')"
    say "unpacking and building a kernel; this takes a while"
    # The debug information has the tree's path, so it is built in its place.
    mkdir "$tree"
    tar xJf "$cache"/linux-source/usr/src/linux-source-*.tar.xz -C "$tree" --strip-components=1
    rm -r "$cache/linux-source"
    configuration >"$tree/wanted.config"
    (
        cd "$tree" &&
            make -s allnoconfig KCONFIG_ALLCONFIG=wanted.config &&
            nice -n 19 make -s -j "${jobs:?}" bzImage modules scripts_gdb
    ) >"$cache/kernel-tree.log" 2>&1 || fail "the kernel does not build: $cache/kernel-tree.log"
    : >"$tree/.built"
fi
echo "tree=$tree"
