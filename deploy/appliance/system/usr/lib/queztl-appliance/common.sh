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
consoles=(/dev/tty1 /dev/ttyS0 /dev/ttyS1)
# shellcheck source=/dev/null
. /usr/lib/os-release
# Updates are ordered by the first, and users see the second.
version=$IMAGE_VERSION
version_name=$QUEZTL_SYSTEM

# Prints lines on the screen and the serial ports, any of which may be missing or stopped.
say() {
    local console
    for console in "${consoles[@]}"; do
        # The kernel sets only the speed of its own console.
        [[ $console != */ttyS1 ]] || timeout 10 stty -F "$console" 115200 2>/dev/null || continue
        printf '%s\n' "$@" | timeout 10 dd of="$console" conv=nocreat oflag=noctty status=none 2>/dev/null || true
    done
}

# Opens the consoles for 'read_answer'. A closed serial port would drop what is typed.
open_consoles() {
    local console input
    inputs=()
    for console in "${consoles[@]}"; do
        if { exec {input}<"$console"; } 2>/dev/null; then inputs+=("$input"); fi
    done
}

# Sets 'answer' to a line that has been typed on any console, or fails at once.
read_answer() {
    local input
    for input in "${inputs[@]}"; do
        if read -r -t 0 -u "$input" && read -r -t 5 -u "$input" answer 2>/dev/null; then return 0; fi
    done
    return 1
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
