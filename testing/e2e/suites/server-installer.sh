#!/bin/sh
# No suite but a CD that installs a Debian 12 server on the first disk, and reboots. The server has GRUB for the
# firmware that booted the CD, its root on LVM, sshd, qemu-guest-agent, and a card that is configured by its name.
# Prints image=FILE, and key=FILE with root's ssh key.
set -eu
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

include=systemd-sysv,udev,dbus,linux-image-cloud-amd64,initramfs-tools,zstd,lvm2,fdisk,dosfstools,e2fsprogs
include=$include,grub2-common,grub-pc-bin,grub-efi-amd64-bin,efibootmgr,openssh-server,qemu-guest-agent
dpkg_options='force-unsafe-io
path-exclude=/usr/share/doc/*
path-exclude=/usr/share/locale/*
path-exclude=/usr/share/man/*/*'

# Process 1 of the CD.
installer() {
    cat <<'SCRIPT'
#!/bin/sh
set -eu
export PATH=/usr/sbin:/usr/bin
mount -t tmpfs tmp /tmp
mount -t tmpfs lvm /etc/lvm
/lib/systemd/systemd-udevd --daemon
udevadm trigger --action=add
udevadm settle
printf 'label: gpt\n,1M,21686148-6449-6E6F-744E-656564454649\n,64M,uefi\n,,lvm\n' | sfdisk -q /dev/vda
udevadm settle
mkfs.vfat /dev/vda2
vgcreate system /dev/vda3
lvcreate -y -l 100%FREE -n root system
mkfs.ext4 -q /dev/system/root
mount /dev/system/root /mnt
tar -C /mnt -xpf /system.tar
mkdir /mnt/boot/efi
mount /dev/vda2 /mnt/boot/efi
printf '/dev/system/root / ext4 defaults 0 1\nUUID=%s /boot/efi vfat x-systemd.device-timeout=0 0 2\n' \
    "$(blkid -o value -s UUID /dev/vda2)" >/mnt/etc/fstab
card=$(basename /sys/class/net/en*)
printf '[Match]\nName=%s\n[Network]\nDHCP=ipv4\n' "$card" >/mnt/etc/systemd/network/card.network
[ ! -d /sys/firmware/efi ] || mount -t efivarfs efivarfs /sys/firmware/efi/efivars
for folder in dev proc sys run; do mount --rbind /$folder /mnt/$folder; done
if [ -d /sys/firmware/efi ]; then
    # Only a boot entry leads the firmware to this loader, as after Debian's own installer.
    chroot /mnt grub-install --target=x86_64-efi --bootloader-id=debian
else
    chroot /mnt grub-install --target=i386-pc /dev/vda
fi
chroot /mnt update-grub
chroot /mnt systemd-machine-id-setup
umount /mnt/boot/efi
mount -o remount,ro /mnt
echo "The installation is complete."
reboot -f
SCRIPT
}

configure() {
    rm -rf "$1"/var/cache/apt "$1"/var/lib/apt/lists "$1"/etc/resolv.conf
    : >"$1/etc/machine-id"
    echo server >"$1/etc/hostname"
    printf 'GRUB_TIMEOUT=0\nGRUB_CMDLINE_LINUX="console=ttyS0 quiet"\n' >"$1/etc/default/grub"
    install -D -m 600 "$key.pub" "$1/root/.ssh/authorized_keys"
    chroot "$1" systemctl -q enable systemd-networkd
}

[ "$(id -u)" = 0 ] || fail "only root can make this CD: it holds files of other users"
need mmdebstrap grub-mkrescue xorriso mformat ssh-keygen
mkdir -p "${cache:?}"
image=$cache/server-installer.$(cksum <"${suites:?}/server-installer.sh" | cut -d " " -f 1).iso
key=$image.key
tree=$cache/server-root.$(echo "$include $dpkg_options" | cksum | cut -d " " -f 1)
if [ ! -s "$image" ]; then
    rm -f "$cache"/server-installer.*.iso*
    work=$(mktemp -d "$cache/server-installer.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    if [ ! -d "$tree" ]; then
        source=$(bookworm)
        [ -n "$source" ] || fail "this host's apt has no source of Debian 12 (bookworm)"
        say "building a server with mmdebstrap from $source"
        mmdebstrap --variant=minbase --include="$include" --dpkgopt="$dpkg_options" bookworm "$work/root" \
            "deb $source bookworm main" >"$cache/server-root.log" 2>&1 ||
            fail "mmdebstrap failed; see $cache/server-root.log"
        mv "$work/root" "$tree"
    fi
    ssh-keygen -q -t ed25519 -N '' -C test -f "$key"
    cp -a "$tree" "$work/disc"
    configure "$work/disc"
    tar -C "$work/disc" -cf "$work/system.tar" .
    mv "$work/system.tar" "$work/disc"
    installer >"$work/disc/install"
    chmod +x "$work/disc/install"
    mkdir -p "$work/disc/boot/grub"
    version=$(basename "$tree"/boot/vmlinuz-* | cut -d - -f 2-)
    cat >"$work/disc/boot/grub/grub.cfg" <<CONFIG
linux /boot/vmlinuz-$version root=/dev/sr0 rootfstype=iso9660 ro init=/install console=ttyS0 quiet
initrd /boot/initrd.img-$version
boot
CONFIG
    grub-mkrescue --locales= --fonts= -o "$work/disc.iso" "$work/disc" >&2
    mv "$work/disc.iso" "$image"
fi
echo "image=$image"
echo "key=$key"
