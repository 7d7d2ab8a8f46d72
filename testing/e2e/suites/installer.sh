#!/bin/sh
# No suite but a CD of Debian's graphical installer, with GRUB for BIOS and for UEFI. Prints image=FILE.
set -eu
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

need grub-mkrescue xorriso mformat
image=${cache:?}/installer.$(cksum <"${suites:?}/installer.sh" | cut -d " " -f 1).iso
if [ ! -s "$image" ]; then
    rm -f "$cache"/installer.*.iso
    work=$(mktemp -d "$cache/installer.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    packages "$cache/installer" debian-installer-12-netboot-amd64
    files=$cache/installer/usr/lib/debian-installer/images/12/amd64/gtk/debian-installer/amd64
    mkdir -p "$work/tree/boot/grub"
    cp "$files/linux" "$files/initrd.gz" "$work/tree"
    cat >"$work/tree/boot/grub/grub.cfg" <<CONFIG
insmod all_video
set gfxpayload=keep
linux /linux vga=788 --- quiet
initrd /initrd.gz
boot
CONFIG
    grub-mkrescue --locales= --fonts= -o "$work/disc.iso" "$work/tree" >&2
    mv "$work/disc.iso" "$image"
fi
echo "image=$image"
