# shellcheck shell=dash
# The mounts of a RUN step. The step's script has this, followed by calls of these functions,
# before the command, and calls 'after' when the command has ended. That removes the mounts and the
# mount points that were made for them, so the image gets neither.
mounts=/dev/.queztl-mounts
undone=0

# later FUNCTION PATH: has 'after' call a function, before those that were named earlier.
later() {
    undone=$((undone + 1))
    eval "undo$undone=\$1 path$undone=\$2"
}

after() {
    while [ "$undone" -gt 0 ]; do
        eval "\$undo$undone \"\$path$undone\""
        undone=$((undone - 1))
    done
} 2>/dev/null

# Killed processes may not have closed their files yet.
release() {
    for _ in 1 2 3 4 5 6 7 8 9; do
        ! umount "$1" || return 0
        sleep 0.1
    done
    umount -l "$1"
}

# unnoticed PROGRAM PATH: creates or removes a mount point. Its folder keeps its time, and so stays
# out of the layer.
unnoticed() {
    touch -r "${2%/*}/" $mounts/.time && "$@" || return
    touch -r $mounts/.time "${2%/*}/" 2>/dev/null || :
}

remove_stub() { [ -s "$1" ] || unnoticed rm "$1"; }

remove_folder() { unnoticed rmdir "$1"; }

make_folder() {
    [ -d "${1:-/}" ] || { make_folder "${1%/*}" && unnoticed mkdir "$1" && later remove_folder "$1"; }
}

# find_disk SERIAL: sets $device, and makes the folder $mounts/SERIAL.
find_disk() {
    local each serial
    for each in /sys/block/vd*; do
        read -r serial <"$each/serial"
        device=/dev/${each##*/}
        [ "$serial" != "$1" ] || {
            mkdir -p "$mounts/$1"
            return
        }
    done
    return 1
}

mount_disk() {
    find_disk "$1" && mount -t ext4 -o discard "$device" "$mounts/$1" && later release "$mounts/$1"
}

# The disk is a tar archive, and /dev is in memory.
unpack_disk() { find_disk "$1" && tar -x --numeric-owner -f "$device" -C "$mounts/$1"; }

# bind SOURCE TARGET
bind() {
    if [ -d "$1" ]; then
        make_folder "$2"
    elif [ ! -e "$2" ]; then
        make_folder "${2%/*}" && unnoticed touch "$2" && later remove_stub "$(realpath "$2")"
    fi && mount --bind "$1" "$2" && later release "$2"
}

# mount_path SERIAL/NAME TARGET
mount_path() { bind "$mounts/$1" "$2"; }

# mount_socket SOCKET TARGET OWNER MODE: the relay creates the socket while the guest starts.
mount_socket() {
    for _ in $(seq 1200); do
        [ ! -S "$1" ] || break
        sleep 0.1
    done
    chown "$3" "$1" && chmod "$4" "$1" && bind "$1" "$2"
}

# mount_tmpfs OPTIONS TARGET
mount_tmpfs() { make_folder "$2" && mount -t tmpfs -o "$1" tmpfs "$2" && later release "$2"; }

read_only() { mount -o remount,bind,ro "$1" "$1"; }
