# Sourced by appliance.sh: the versions of a system, and its update. See docs/formats/appliance.md.
# shellcheck shell=bash

# system_version QUEZTL-VERSION TIME: prints the version by which appliances order systems, such as
# 1000005000.20270131.120000 for 0.5.0. It begins with more digits than a date, which was the version
# before 0.5.0.
system_version() {
    [[ $1 =~ ^([0-9]{1,3})\.([0-9]{1,3})\.([0-9]{1,3})([+-]|$) ]] || return
    printf '1%03d%03d%03d.%s\n' "${BASH_REMATCH[@]:1:3}" "$2"
}

size_and_sum() { echo "$(stat -c %s "$1") $(openssl dgst -sha256 -r <"$1" | cut -c -64)"; }

# print_update KEY SYSTEM-VERSION NAME UUID SYSTEM KERNEL-IMAGE
print_update() {
    local header signature
    header="queztl-update 1"$'\n'"$2 $4 $(size_and_sum "$5") $(size_and_sum "$6") $3"
    signature=$(openssl dgst -sha256 -sign "$1" <<<"$header" | base64 -w 0)
    printf '%s\n' "$header" "$signature"
    cat "$5" "$6"
}
