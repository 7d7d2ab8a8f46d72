#!/bin/bash
# './dev appliance': builds the disk image, the installer and the update, without root.
# See docs/inside/appliance.md.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export PATH=$PATH:/usr/sbin:/sbin
. scripts/appliance-update.sh

suite=trixie
sources=$PWD/deploy/appliance
cache=$PWD/target/appliance/cache
work=$cache/work
root=$work/root
# The time of all files. The JVM accepts an AOT cache only if the jars' times are those of its training.
time=1767225600

version=
default_key=${XDG_DATA_HOME:-$HOME/.local/share}/queztl/appliance-key.pem
key=$default_key
out=$PWD/target/appliance
added=

say() { echo "queztl: $*" >&2; }

# fail STATUS MESSAGE
fail() {
    say "$2"
    exit "$1"
}

# Runs a command with its output in a log, whose end is shown if the command fails.
quietly() {
    "$@" >"$cache/step.log" 2>&1 </dev/null && return
    tail -n 12 "$cache/step.log" >&2
    fail 4 "the build has failed; $cache/step.log has the whole output of this step."
}

# inside TREE COMMAND...: runs a command as root of a tree, without a network, with $work as /mnt.
inside() {
    # shellcheck disable=SC2016
    quietly timeout -s KILL 3600 unshare --map-root-user --mount --net --pid --kill-child sh -ec '
        mount --bind "$1" "$1"
        mount --rbind /dev "$1/dev"
        mount --rbind /sys "$1/sys"
        mount -t proc proc "$1/proc"
        mount -t tmpfs tmp "$1/tmp"
        mount --bind "$0" "$1/mnt"
        exec chroot "$@"' "$work" "$1" /usr/bin/env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 HOME=/tmp "${@:2}"
}

# cached NAME INPUT...: has make_NAME fill $cache/NAME, unless it did so within a day from the same files.
cached() {
    local sum
    sum=$({ declare -f "make_$1" && find "${@:2}" -type f -print0 | sort -z | xargs -0 cat; } | sha256sum)
    [ "$(find "$cache/$1.made" -mtime 0 -exec cat {} + 2>/dev/null)" != "$sum" ] || return 0
    rm -rf "${cache:?}/$1" "$cache/$1.made"
    mkdir "$cache/$1"
    "make_$1" "$cache/$1"
    echo "$sum" >"$cache/$1.made"
}

# bootstrap FOLDER OPTION...: has mmdebstrap install Debian. No file keeps its owner or its setuid bit.
bootstrap() {
    # shellcheck disable=SC2016
    local security='list=$1/etc/apt/sources.list
        [ ! -f "$list" ] || grep -q -e -security "$list" || sed -Ei "1{p;s,/? (\w+) main,-security \1-security main,}" "$list"'
    INITRD=No quietly timeout 7200 mmdebstrap --components=main,non-free-firmware --setup-hook="$security" "${@:2}" \
        $suite "$work/debian.tar" ${QUEZTL_APT_SOURCES:+"$QUEZTL_APT_SOURCES"}
    tar -C "$1" -xf "$work/debian.tar" --no-same-owner --no-same-permissions --exclude='./dev/*'
    rm "$work/debian.tar"
    mkdir -p "$1"/{dev,mnt,proc,sys,tmp,var/tmp}
    chmod -R u+rwX,ug-s "$1"
}

make_tools() {
    say "downloading Debian's tools for images ..."
    bootstrap "$1" --variant=extract \
        --include=base-files,coreutils,libc-bin,systemd-ukify,systemd-repart,systemd-boot-efi,erofs-utils,dosfstools,mtools
}

make_debian() {
    say "installing Debian's packages, which takes a few minutes ..."
    bootstrap "$1" --variant=essential --dpkgopt="$(<"$sources/dpkg.cfg")" --include="$(grep -v '^#' "$sources/packages.txt" | xargs)"
    # Nothing of the building host, and nothing that two machines must not share.
    rm -rf "$1"/etc/{ssh/ssh_host_*,hostname,apt} "$1"/{vmlinuz,initrd.img}*
    : >"$1/etc/machine-id"
    ln -sf ../run/systemd/resolve/resolv.conf "$1/etc/resolv.conf"
}

# Copies Debian to $root by hard links. Tools edit /etc in place, so that is a real copy.
new_root() {
    rm -rf "$root"
    cp -al "$cache/debian" "$root"
    cp -a --remove-destination "$cache/debian/etc" "$root/"
}

add_files() { cp -R --remove-destination "$1/." "$root/"; }

make_kernel() {
    say "building the initramfs ..."
    new_root
    add_files "$sources/initramfs"
    inside "$root" mkinitramfs -o /mnt/initrd "$(ls "$root/usr/lib/modules")"
    mv "$work/initrd" "$1/"
    cp "$root"/boot/vmlinuz-* "$1/vmlinuz"
}

make_queztl() {
    local package
    package=$(scripts/package.sh --folder)
    cp -R "$package"/{queztl,dist,runtime,scripts,licenses,LICENSE} "$1/"
    [ ! -d "$package/manual" ] || cp -R "$package/manual" "$1/"
    QUEZTL_AOT=off quietly ./queztl offline export "$1/stock" kernel generic-kernel firmware
    chmod -R u+w,a+rX "$1"
    find "$1" -exec touch -h -d "@$time" {} +
    say "training the JVM's AOT caches ..."
    new_root
    cp -al "$1" "$root/usr/lib/queztl"
    # shellcheck disable=SC2016
    inside "$root" QUEZTL_AOT=/tmp/aot QUEZTL_ACCEL=software PATH=/usr/lib/queztl:/usr/bin bash -ec '
        ip link set lo up
        queztl run -m 128M --exec true
        queztl web >/dev/null
        queztl cluster init --name training
        for kind in aot plain.aot daemon.aot; do
            until cp /tmp/aot/*[0-9].$kind /mnt/queztl.$kind 2>/dev/null; do
                [ $SECONDS -lt 1200 ] || { echo "no training run has written queztl.$kind" && exit 1; }
                sleep 1
            done
        done'
    install -m 644 "$work"/queztl.*aot "$1/"
}

write_system() {
    say "compressing the system ..."
    new_root
    cp -al "$cache/queztl" "$root/usr/lib/queztl"
    ln -s ../lib/queztl/queztl "$root/usr/bin/queztl"
    cp -R "$sources/system" "$work/files"
    chmod -R a+rX "$work/files"
    add_files "$work/files"
    openssl pkey -in "$key" -pubout -out "$root/usr/lib/queztl-appliance/update-key.pem"
    sed -i -e "/^PRETTY_NAME=/c PRETTY_NAME=\"Queztl $name\"" \
        -e "\$a IMAGE_ID=queztl\nIMAGE_VERSION=$version\nQUEZTL_SYSTEM=\"$name\"\nBUILD_ID=$uuid" "$root/usr/lib/os-release"
    inside "$root" sh -ec 'systemd-sysusers
        systemctl preset-all
        systemctl mask getty.target ldconfig.service systemd-firstboot.service systemd-update-done.service systemd-sysusers.service \
            systemd-hwdb-update.service systemd-journal-catalog-update.service systemd-growfs-root.service
        dpkg-query --show >/usr/lib/queztl-appliance/packages.txt'
    [ -z "$added" ] || add_files "$added"
    rm -rf "${root:?}"/{boot,var,run} "$root"/usr/lib/firmware/{intel,amd}-ucode
    mkdir "$root"/{boot,var,run}
    inside "$cache/tools" mkfs.erofs --quiet -zlz4hc,4 -C65536 -T$time --all-root /mnt/system /mnt/root
    [ "$(stat -c %s "$work/system")" -le $((2 << 30)) ] || fail 2 "the system exceeds its partition of 2 GiB; add fewer files."
}

# write_kernel NAME UUID [OPTION]: a unified kernel image, which boots the partition with that UUID.
write_kernel() {
    local line="root=PARTUUID=$2 rootfstype=erofs ro gpt panic=30 quiet loglevel=3 console=ttyS0,115200 console=tty0"
    ln -f "$cache"/kernel/* "$work/"
    inside "$cache/tools" ukify build --linux=/mnt/vmlinuz --initrd=/mnt/initrd --os-release=@/mnt/root/usr/lib/os-release \
        --uname="$(ls "$root/usr/lib/modules")" --cmdline="$line systemd.ssh_auto=no ${3:-}" --output="/mnt/$1"
}

# write_disk FILE UUID: a disk with $work/boot, the system, and the partitions in $work/partitions.
write_disk() {
    install -D "$root/usr/lib/systemd/boot/efi/systemd-bootx64.efi" "$work/boot/EFI/BOOT/BOOTX64.EFI"
    mkdir -p "$work/boot/loader" "$work/partitions"
    echo 'editor no' >"$work/boot/loader/loader.conf"
    sed '$a CopyFiles=/mnt/boot:/' "$root/usr/lib/queztl-appliance/partitions/1-boot.conf" >"$work/partitions/1-boot.conf"
    printf '%s\n' '[Partition]' Type=root CopyBlocks=/mnt/system "Label=queztl_$version" "UUID=$2" >"$work/partitions/2-system.conf"
    inside "$cache/tools" TMPDIR=/mnt systemd-repart --empty=create --size=auto --offline=yes --sector-size=512 --seed=random \
        --definitions=/mnt/partitions /mnt/disk
    rm -r "${work:?}/boot" "$work/partitions"
    mv "$work/disk" "$1"
}

write_image() {
    install -D "$work/system.efi" "$work/boot/EFI/Linux/queztl_$version.efi"
    write_disk "$out/queztl.img" "$uuid"
}

# Its system partition has another UUID, so that an installed system never boots the stick's.
write_installer() {
    local own
    own=$(</proc/sys/kernel/random/uuid)
    mkdir -p "$work/boot/EFI/Linux" "$work/partitions"
    ln "$work/system.efi" "$work/boot/"
    write_kernel boot/EFI/Linux/installer.efi "$own" systemd.unit=queztl-install.service
    inside "$cache/tools" mkfs.fat -C -n QUEZTL-SEED /mnt/seed 16384
    # Microsoft's basic data partition, which every desktop mounts.
    printf '%s\n' '[Partition]' Type=ebd0a0a2-b9e5-4433-87c0-68b6b72699c7 Label=seed CopyBlocks=/mnt/seed >"$work/partitions/0-seed.conf"
    write_disk "$out/queztl-installer.img" "$own"
}

write_update() {
    print_update "$key" "$version" "$name" "$uuid" "$work/system" "$work/system.efi" >"$work/update"
    mv "$work/update" "$out/queztl.update"
}

while [ $# -gt 0 ]; do
    [[ $1 != --*=* ]] || set -- "${1%%=*}" "${1#*=}" "${@:2}"
    case $1:${2:+value} in
        --version:value) version=$2 ;;
        --key:value) key=$2 ;;
        --add:value) added=$2 ;;
        --output:value) out=$2 ;;
        *) fail 2 "invalid option '$1'; expected --version, --key, --add or --output, each with a value." ;;
    esac
    shift 2
done
# Machines order systems by 'version', and show 'name'.
name=$version
if [ -z "$version" ]; then
    queztl=$(scripts/version.sh)
    now=$(date -u +%Y%m%d.%H%M%S)
    name=$queztl-$now
    version=$(system_version "$queztl" "$now") || fail 2 "Queztl's version '$queztl' is not three numbers below 1000; add --version."
fi
[[ $version =~ ^[0-9][0-9a-z.]{0,27}$ ]] || fail 2 "invalid version '$version'; use a digit, and up to 27 more digits, small letters and dots."
[ -z "$added" ] || [ -d "$added" ] || fail 2 "--add takes a folder, not '$added'."
[ "$(uname -m)" = x86_64 ] || fail 4 "the appliance is built on x86-64 only."
for tool in mmdebstrap newuidmap openssl; do
    command -v $tool >/dev/null || fail 4 "$tool is missing; install the packages mmdebstrap, uidmap, openssl and debian-archive-keyring."
done
unshare --map-root-user true || fail 4 "the build needs user namespaces; allow them, or build as root."
if [ "$key" = "$default_key" ] && [ ! -e "$key" ]; then
    (umask 077 && mkdir -p "${key%/*}" && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$key")
    sync "$key" "${key%/*}"
    say "created the signing key $key. Keep a copy: installed machines accept only updates that it has signed."
fi
openssl dgst -sha256 -sign "$key" /dev/null >/dev/null 2>&1 || fail 2 "cannot sign with $key; --key takes a private EC or RSA key in PEM."

mkdir -p "$cache" "$out"
exec 8>"$cache/lock"
flock -w 7200 8
rm -rf "$work"
mkdir "$work"
uuid=$(</proc/sys/kernel/random/uuid)
cached tools "$sources/packages.txt"
cached debian "$sources"/{packages.txt,dpkg.cfg} ${QUEZTL_APT_SOURCES:+"$QUEZTL_APT_SOURCES"}
cached kernel "$sources/initramfs" "$cache/debian/var/lib/dpkg/status"
scripts/build.sh --if-needed
cached queztl queztl scripts/{package,jdk,environment}.sh target/dist docs testing/manual/site
write_system
say "writing the images of version $name ..."
write_kernel system.efi "$uuid"
write_image
write_installer
write_update
rm -rf "$work"
printf '%s\n' "$out"/queztl{.img,-installer.img,.update}
