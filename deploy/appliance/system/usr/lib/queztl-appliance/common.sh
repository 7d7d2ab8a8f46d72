# What the appliance's scripts share.
# shellcheck shell=bash disable=SC2034
set -euo pipefail
shopt -s nullglob
export PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8
here=/usr/lib/queztl-appliance
stored=/var/lib/queztl-appliance
runtime=/run/queztl-appliance
# The daemon writes this file.
status=/run/queztl/status
consoles=(/dev/tty1 /dev/ttyS0)
# shellcheck source=/dev/null
. /usr/lib/os-release
version=$IMAGE_VERSION

# Prints lines on the screen and the serial port, either of which may be missing or stopped.
say() {
    local console
    for console in "${consoles[@]}"; do
        printf '%s\n' "$@" | timeout 10 dd of="$console" conv=nocreat oflag=noctty status=none 2>/dev/null || true
    done
}

system_partition() { findmnt -no SOURCE /; }
system_disk() { lsblk -ndpo PKNAME "$(system_partition)"; }
data_partition_of() { sfdisk --dump "$1" 2>/dev/null | sed -n '/name="queztl-data"/s/ .*//p' || true; }

# Prints a value of the stored seed, which 'queztl appliance check' has validated.
setting() { [ ! -f $stored/seed.conf ] || sed -n "s/^$1 = //p" $stored/seed.conf; }

# Replaces a file by standard input, durably.
store() {
    cat >"$1.part" && sync "$1.part" && mv "$1.part" "$1" && sync "${1%/*}"
}

# Adds a message to those that the consoles show until the next boot.
warn() {
    mkdir -p $runtime
    echo "$1" | tee -a $runtime/warnings >&2
}
