#!/bin/sh
# Builds, with gcc, the guest agent from service/guests/src/main/c, the pool client from
# frontends/cli/src/main/client, the broker and its library from vm/linux/src/main/c,
# and the guest's OpenCL driver from service/guests/src/main/opencl, which needs the
# package opencl-c-headers. The binaries are checked in, so that Queztl itself needs no C compiler;
# './dev check' compares them with their sources. Given a folder as its argument,
# the script writes them there instead.
set -eu
export LC_ALL=C
cd "$(dirname "$0")/.."
checksum() {
    cat -- "$1"/*.[ch] | sha256sum | cut -d ' ' -f 1
}
build() {
    hash=$(checksum "$2")
    gcc -Os -Wall -Wextra -Werror -static -nostdlib -ffreestanding -fno-builtin -fno-pic -no-pie \
        -fno-stack-protector -fno-asynchronous-unwind-tables -fno-tree-loop-distribute-patterns \
        -fcf-protection=none -Wl,--build-id=none,-z,noseparate-code -s "-DSOURCE_HASH=\"$hash\"" \
        -I service/guests/src/main/c -o "$1" "$2"/*.c
}
build "${1:-service/guests/src/main/resources/io/queztl/guests/stock}/agent" service/guests/src/main/c
build "${1:-frontends/cli/src/main/client}/client" frontends/cli/src/main/client

# Without a C library to link to, the driver takes that of the program that loads it.
driver=service/guests/src/main/opencl
gcc -Os -Wall -Wextra -Wno-unused-parameter -Werror -shared -fPIC -nostdlib -U_FORTIFY_SOURCE \
    -fno-stack-protector -fcf-protection=none -s "-DSOURCE_HASH=\"$(checksum $driver)\"" \
    -Wl,--build-id=none,-Bsymbolic,--hash-style=both,-z,now,--version-script=$driver/exports \
    -o "${1:-service/guests/src/main/resources/io/queztl/guests/stock}/opencl.so" $driver/*.c -lgcc

confine=${1:-vm/linux/src/main/resources/io/queztl/linux}
build "$confine/broker" vm/linux/src/main/c/broker
gcc -Os -Wall -Wextra -Wno-unused-parameter -Wno-missing-field-initializers -Werror -shared -fPIC \
    -nostdlib -U_FORTIFY_SOURCE -fvisibility=hidden -fno-stack-protector -fcf-protection=none -s \
    -Wl,--build-id=none,--hash-style=both,-z,now,-z,noseparate-code \
    -o "$confine/confine.so" vm/linux/src/main/c/library/*.c
