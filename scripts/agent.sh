#!/bin/sh
# Builds, with gcc, the guest agent from guests/src/main/c and the pool client from
# cli/src/main/client. Both binaries are checked in, so that Queztl itself needs no C compiler; each
# embeds the checksum of its sources, which a test verifies. Given a folder as its argument, the
# script writes them there instead.
set -eu
export LC_ALL=C
cd "$(dirname "$0")/.."
build() {
    hash=$(cat -- "$2"/*.[ch] | sha256sum | cut -d ' ' -f 1)
    gcc -Os -Wall -Wextra -Werror -static -nostdlib -ffreestanding -fno-builtin -fno-pic -no-pie \
        -fno-stack-protector -fno-asynchronous-unwind-tables -fno-tree-loop-distribute-patterns \
        -fcf-protection=none -Wl,--build-id=none,-z,noseparate-code -s "-DSOURCE_HASH=\"$hash\"" \
        -I guests/src/main/c -o "$1" "$2"/*.c
}
build "${1:-guests/src/main/resources/io/queztl/guests/stock}/agent" guests/src/main/c
build "${1:-cli/src/main/client}/client" cli/src/main/client
