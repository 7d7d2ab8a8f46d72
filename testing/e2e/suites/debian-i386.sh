# Sourced by build.sh: the Debian of debian-rootfs.sh with 32-bit programs and a 32-bit kernel.
architecture=i386
. "$suites/debian-rootfs.sh"
