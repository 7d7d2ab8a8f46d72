# Reads an update from standard input; see docs/formats/appliance.md. The caller defines 'refuse MESSAGE'.
# shellcheck shell=bash

# read_header PUBLIC-KEY: checks the signature, and sets 'new' to the version, and a variable for each other word.
read_header() {
    local format manifest signature
    { read -r -t 60 -n 100 format && [ "$format" = 'queztl-update 1' ] &&
        read -r -t 60 -n 1000 manifest && read -r -t 60 -n 2000 signature; } ||
        refuse "the file is no update that this system can read; './dev appliance' builds one."
    printf '%s\n' "$format" "$manifest" |
        openssl dgst -sha256 -verify "$1" -signature <(base64 -d <<<"$signature") >&2 ||
        refuse "the update's signature is wrong; build it with the --key of the installed image."
    read -r new uuid system_bytes system_sum kernel_bytes kernel_sum new_name _ <<<"$manifest"
    new_name=${new_name:-$new}
}

# receive FILE BYTES SHA-256
receive() {
    [ "$(head -c "$2" | tee "$1" | openssl dgst -sha256 -r)" = "$3 *stdin" ] ||
        refuse "the update is damaged or incomplete; copy its file again."
    [ "$(stat -c %s "$1")" = "$2" ] || refuse "the data partition is full; delete something."
}

# read_images FOLDER: stores what follows the header under the names that systemd-sysupdate expects.
read_images() {
    receive "$1/queztl_${new}_$uuid.system" "$system_bytes" "$system_sum"
    receive "$1/queztl_$new.efi" "$kernel_bytes" "$kernel_sum"
}
