# shellcheck shell=dash
# The guest of a build's stage. Its init sources this and calls 'run'. For each step, the host has the
# agent call 'run_step' and then 'end_step', outside all namespaces.
home=/dev/.queztl

# What a step can change outside its namespaces and the disk. Elastic memory cannot grow under a second
# keeper, so the blocks that are plugged are a part, too.
fingerprint() {
    echo /dev/* /dev/.[!.]* /dev/shm/* /dev/shm/.[!.]* /dev/mqueue/* /sys/devices/system/memory/memory*
    cat /etc/resolv.conf /proc/net/route /proc/sysvipc/*
} 2>/dev/null

run() {
    local kind line
    mkdir /dev/.queztl-mounts
    fingerprint >$home/fingerprint
    while read -r kind line; do
        [ "$kind" != hosts ] || echo "$line"
    done </.dockerenv >$home/hosts
    # Without this file, the agent starts programs in its own namespaces.
    rm $home/command.pid
    env -i $home/agent -n -s r, -b $home/bin -- $home/bin/sleep 2147483647
}

# unpack START BLOCKS: of the disk with the step's files.
unpack() {
    dd if="$files" bs=65536 skip="$1" count="$2" 2>/dev/null | tar -x --numeric-owner -f - -C / &&
        $home/agent -a / "$1" <"$files"
}

# run_step BYTES: that disk begins with so many bytes of script, which set $status.
run_step() {
    local each serial line status='' files=''
    export PATH=$home/bin
    # shellcheck source=/dev/null
    . $home/names
    refuse() {
        echo "queztl: the guest's kernel refuses $1." >&2
        status=126
    }
    after() { :; }
    if [ -e $home/step-ended ]; then
        mount -o remount,rw /dev/vda / || refuse 'to make the disk writable'
        mark_container
        set_name localhost
        while read -r line; do add_host "$line"; done <$home/hosts
    fi
    for each in /sys/block/vd*; do
        read -r serial <"$each/serial"
        [ "$serial" != step ] || files=/dev/${each##*/}
    done
    head -c "$1" "$files" >$home/step
    # shellcheck source=/dev/null
    . $home/step
    cd / || exit
    after
    rm -f $home/command.pid /dev/.queztl-build-script
    exit "$status"
}

# Leaves a clean file system on the disk. The status is 0 if the next step can run in this guest, else 10.
end_step() {
    local line
    export PATH=$home/bin
    # shellcheck source=/dev/null
    . $home/names
    unmark_container
    : >$home/step-ended
    # Killed processes may not have closed their files yet.
    for line in 1 2 3 4 5 6 7 8 9 last; do
        ! mount -o remount,ro /dev/vda / 2>/dev/null || break
        [ "$line" != last ] || { sync && exit 10; } || exit 1
        sleep 0.1
    done
    fingerprint | cmp -s - $home/fingerprint || exit 10
}
