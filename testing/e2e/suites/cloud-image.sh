#!/bin/sh
# No suite but a disk image made like Debian's own for clouds: GPT, GRUB for BIOS and for UEFI, a root
# file system with its own kernel, systemd, cloud-init and an ssh server. Prints image=FILE.
#
# An argument gives the same Debian 12 the layout of another distribution's cloud image:
#   jammy   Ubuntu 22.04: the user 'ubuntu', and a menu that first tries without the initrd
#   noble   Ubuntu 24.04: the same with /boot on partition 16, and sshd behind a socket
#   alpine  no partitions, extlinux.conf, busybox's init, OpenRC, ifup, doas, the user 'alpine'
# The argument 'trixie' makes Debian's layout from Debian 13, whose cloud-init is as new as Ubuntu's.
set -eu
. "$(dirname "$0")/lib.sh"

layout=${1:-debian}
case $layout in
    debian | trixie) label=cloudroot ;;
    jammy | noble) label=cloudimg-rootfs ;;
    alpine) label=/ ;;
    *) fail "unknown layout '$layout'" ;;
esac
include=systemd-sysv,udev,dbus,linux-image-cloud-amd64,initramfs-tools,cloud-init,netplan.io
include=$include,openssh-server,sudo,iproute2,ca-certificates,libnss-myhostname
include=$include,cloud-guest-utils,e2fsprogs,busybox,opendoas,zstd
dpkg_options='force-unsafe-io
path-exclude=/usr/share/doc/*
path-exclude=/usr/share/locale/*
path-exclude=/usr/share/man/*/*'
release=bookworm
if [ "$layout" = trixie ]; then
    release=trixie
    include=$include,login
fi
mib=1048576
root_mib=1900
loader_sector=2048
efi_sector=8192
efi_mib=60
root_sector=131072
root_uuid=0f3c1b1e-5a7d-4c58-9d0a-6f1f6c2a7e01
boot_label=$label
boot_folder=/boot
boot_sector=$root_sector
boot_mib=128
if [ "$layout" = noble ]; then
    boot_label=BOOT
    boot_folder=
    root_sector=$((boot_sector + boot_mib * mib / 512))
fi

# What GRUB's core does before it has read its configuration.
early() {
    echo "search --no-floppy --label $boot_label --set root"
    echo "set prefix=(\$root)$boot_folder/grub"
    echo normal
}

configure() {
    version=$(basename "$1"/boot/vmlinuz-* | sed 's/^vmlinuz-//')
    rm -rf "$1"/usr/share/doc "$1"/usr/share/man "$1"/var/cache/apt "$1"/var/lib/apt/lists \
        "$1"/etc/ssh/ssh_host_* "$1"/etc/hostname "$1"/etc/resolv.conf
    : >"$1/etc/machine-id"
    printf 'LABEL=%s / ext4 rw,errors=remount-ro 0 1\n' $label >"$1/etc/fstab"
    # There is no package of locales to set one.
    printf 'locale: false\n' >"$1/etc/cloud/cloud.cfg.d/10_image.cfg"
    # Without a seed, cloud-init would look for the metadata servers of clouds.
    printf 'datasource_list: [NoCloud, None]\n' >"$1/etc/cloud/cloud.cfg.d/99_source.cfg"
    mkdir -p "$1/boot/grub"
    cat >"$1/boot/grub/grub.cfg" <<CONFIG
serial --unit=0 --speed=115200
terminal_input serial
terminal_output serial
set timeout=0
echo "GRUB on \$grub_platform"
menuentry 'Debian GNU/Linux' {
    search --no-floppy --label $label --set root
    linux /boot/vmlinuz-$version root=LABEL=$label ro console=tty0 console=ttyS0,115200 earlyprintk=ttyS0,115200
    initrd /boot/initrd.img-$version
}
CONFIG
}

default_user() {
    printf 'system_info: {default_user: {name: %s, shell: %s}}\n' "$2" "$3" \
        >"$1/etc/cloud/cloud.cfg.d/20_user.cfg"
}

as_ubuntu() {
    default_user "$1" ubuntu /bin/bash
    linux="linux $boot_folder/vmlinuz-$version root=PARTUUID=$root_uuid ro console=tty1 console=ttyS0"
    cat >"$1/boot/grub/grub.cfg" <<CONFIG
set timeout=0
menuentry 'Ubuntu' {
    search --no-floppy --label $boot_label --set root
    if [ "\${initrdfail}" = 1 ]; then
        $linux
        initrd $boot_folder/initrd.img-$version
    else
        $linux panic=-1
    fi
}
CONFIG
    [ "$layout" = noble ] || return 0
    echo 'LABEL=BOOT /boot ext4 defaults 0 2' >>"$1/etc/fstab"
    chroot "$1" sh -c 'systemctl -q disable ssh.service && systemctl -q enable ssh.socket'
}

# Adds to tree $1 the OpenRC service $2, which starts after $3 by command $4, and stops by $5.
service() {
    printf '#!/sbin/openrc-run\ndepend() { after %s; }\nstart() { %s; }\nstop() { %s; }\n' \
        "$3" "$4" "${5:-:}" >"$1/etc/init.d/$2"
    chmod +x "$1/etc/init.d/$2"
    ln -s "/etc/init.d/$2" "$1/etc/runlevels/default/"
}

as_alpine() {
    default_user "$1" alpine /bin/sh
    packages "$cache/openrc" openrc librc1 libeinfo1 ifupdown
    tar -C "$cache/openrc" -c . | tar -C "$1" -x --keep-directory-symlink
    rm -rf "$1/boot/grub" "$1/etc/init.d" "$1/etc/runlevels" "$1/usr/bin/sudo" "$1/usr/bin/systemctl" \
        "$1/usr/sbin/netplan" "$1/sbin/agetty"
    mkdir -p "$1/etc/init.d" "$1/etc/runlevels/default" "$1/etc/runlevels/sysinit" "$1/etc/runlevels/boot"
    for program in sbin/init sbin/getty sbin/poweroff sbin/reboot bin/sh bin/sed bin/awk bin/base64; do
        ln -sf /bin/busybox "$1/$program"
    done
    echo 'permit nopass alpine' >"$1/etc/doas.conf"
    echo 'source /etc/network/interfaces.d/*' >"$1/etc/network/interfaces"
    cat >"$1/etc/inittab" <<TABLE
::sysinit:/bin/mount -o remount,rw /
::sysinit:/sbin/openrc sysinit
::wait:/sbin/openrc default
ttyS0::respawn:/sbin/getty -L 115200 ttyS0 vt100
::shutdown:/bin/umount -a -r
TABLE
    service "$1" cloud-init-local localmount 'cloud-init init --local'
    service "$1" networking cloud-init-local 'mkdir -p /run/network && ifup -a'
    service "$1" cloud-init networking 'cloud-init init'
    service "$1" sshd cloud-init 'mkdir -p /run/sshd && /usr/sbin/sshd' 'kill "$(cat /run/sshd.pid)"'
    service "$1" cloud-config sshd 'cloud-init modules --mode config'
    service "$1" cloud-final cloud-config 'cloud-init modules --mode final'
    mv "$1/boot/vmlinuz-$version" "$1/boot/vmlinuz-virt"
    mv "$1/boot/initrd.img-$version" "$1/boot/initramfs-virt"
    cat >"$1/boot/extlinux.conf" <<CONFIG
SERIAL ttyS0 115200
DEFAULT menu.c32
TIMEOUT 10
LABEL virt
  MENU DEFAULT
  LINUX vmlinuz-virt
  INITRD initramfs-virt
  APPEND root=LABEL=/ modules=sd-mod,usb-storage,ext4 console=ttyS0,115200n8 console=ttyAMA0,115200n8
CONFIG
}

loaders() {
    modules="part_gpt fat ext2 normal linux serial echo terminal search search_label configfile test"
    early >"$1/early.cfg"
    # shellcheck disable=SC2086
    grub-mkimage -O i386-pc -o "$1/core.img" -c "$1/early.cfg" -p /boot/grub biosdisk $modules
    # shellcheck disable=SC2086
    grub-mkimage -O x86_64-efi -o "$1/boot.efi" -c "$1/early.cfg" -p /boot/grub $modules
}

# Copies file $2 into image $1, from sector $3 on.
put() { dd if="$2" of="$1" bs=64K seek=$(($3 * 512)) oflag=seek_bytes conv=notrunc,sparse status=none; }

# Writes a sector's number, which is below 65,536, at byte $2 of image $1.
number() {
    # shellcheck disable=SC2059
    printf "\\$(printf %03o $(($3 % 256)))\\$(printf %03o $(($3 / 256)))" |
        dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

assemble() {
    disk=$1/disk.raw
    truncate -s $((root_sector * 512 + root_mib * mib + mib)) "$disk"
    boot="16 : start=$boot_sector, size=$((boot_mib * mib / 512)), type=BC13C2FF-59E6-4262-A352-B275FD6F7172"
    [ "$layout" = noble ] || boot=
    sfdisk -q "$disk" <<TABLE
label: gpt
1 : start=$root_sector, size=$((root_mib * mib / 512)), type=4F68BCE3-E8CD-4DB1-96E7-FBCAF984B709, uuid=$root_uuid
14 : start=$loader_sector, size=$((efi_sector - loader_sector)), type=21686148-6449-6E6F-744E-656564454649
15 : start=$efi_sector, size=$((efi_mib * mib / 512)), type=C12A7328-F81F-11D2-BA4B-00A0C93EC93B
$boot
TABLE
    # The boot sector and the first one of the core are told where the next one is.
    head -c 440 /usr/lib/grub/i386-pc/boot.img >"$1/boot.img"
    number "$1/boot.img" 92 $loader_sector
    dd if="$1/boot.img" of="$disk" conv=notrunc status=none
    number "$1/core.img" 500 $((loader_sector + 1))
    put "$disk" "$1/core.img" $loader_sector
    mformat -C -i "$1/efi.fat" -T $((efi_mib * mib / 512)) -h 16 -s 63 ::
    mmd -i "$1/efi.fat" ::/EFI ::/EFI/BOOT
    mcopy -i "$1/efi.fat" "$1/boot.efi" ::/EFI/BOOT/BOOTX64.EFI
    put "$disk" "$1/efi.fat" $efi_sector
    if [ -n "$boot" ]; then
        mke2fs -q -t ext4 -L BOOT -d "$1/root/boot" "$1/boot.ext4" ${boot_mib}M
        put "$disk" "$1/boot.ext4" $boot_sector
        rm -r "$1"/root/boot/*
    fi
    mke2fs -q -F -t ext4 -L $label -E offset=$((root_sector * 512)) -d "$1/root" "$disk" ${root_mib}M
}

[ "$(id -u)" = 0 ] || fail "a cloud image is made by root alone: it holds files of other users"
need mmdebstrap sfdisk mke2fs mformat mmd mcopy grub-mkimage qemu-img
mkdir -p "$cache"
key=$(cksum <"$suites/cloud-image.sh" | cut -d " " -f 1)
image=$cache/cloud-image.$layout.$key.qcow2
tree=$cache/cloud-root.$(echo "$include $dpkg_options" | cksum | cut -d " " -f 1)
if [ ! -s "$image" ]; then
    rm -f "$cache/cloud-image.$layout".*
    work=$(mktemp -d "$cache/cloud-image.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    if [ ! -d "$tree" ]; then
        source=$(bookworm)
        [ -n "$source" ] || fail "this host's apt has no source of Debian 12 (bookworm)"
        say "building a cloud image with mmdebstrap from $source"
        mmdebstrap --variant=minbase --include="$include" --dpkgopt="$dpkg_options" $release "$work/root" \
            "deb $source $release main" >"$cache/cloud-image.log" 2>&1 ||
            fail "mmdebstrap failed; see $cache/cloud-image.log"
        mv "$work/root" "$tree"
    fi
    cp -a "$tree" "$work/root"
    configure "$work/root"
    if [ "$layout" = alpine ]; then
        as_alpine "$work/root"
        mke2fs -q -t ext4 -O ^64bit -L $label -d "$work/root" "$work/disk.raw" ${root_mib}M
    else
        case $layout in jammy | noble) as_ubuntu "$work/root" ;; esac
        loaders "$work"
        assemble "$work"
    fi
    # Real images are all compressed. That takes most of the time here, so one has to do.
    [ "$layout" = debian ] && compress=-c || compress=
    qemu-img convert $compress -f raw -O qcow2 "$work/disk.raw" "$work/disk.qcow2"
    mv "$work/disk.qcow2" "$image"
fi
echo "image=$image"
