#!/bin/sh
# Prints the folder of a Java that runs under QEMU's user mode, for QUEZTL_JDK:
#
#   QUEZTL_JDK=$(scripts/emulated-java.sh) ./queztl run --exec 'uname -m'
#
# The Java is Debian 13's for ARM64. The first call downloads it and QEMU (160 MB) into the cache with
# apt, which verifies them. It needs neither root nor binfmt_misc, and installs nothing on the host.
# Without binfmt_misc that JVM cannot start another, so only commands in the foreground work.
set -eu
here=$(cd "$(dirname "$0")/.." && pwd)
folder=${XDG_CACHE_HOME:-$HOME/.cache}/queztl/emulated-java
home=$folder/arm64/usr/lib/jvm/java-25-openjdk-arm64
# shellcheck source=scripts/debian-13.sh
. "$here/scripts/debian-13.sh"

# Unpacks package $2 of architecture $1, with what it depends on, into the folder $1.
unpack() (
    mkdir -p "$folder/apt-$1"
    cd "$folder/apt-$1"
    private_apt "$1" --error-on=any update
    private_apt "$1" -y --no-install-recommends --download-only install "$2"
    for file in archives/*.deb; do
        dpkg-deb -x "$file" "$folder/$1"
    done
    rm -rf "$folder/apt-$1"
)

# Replaces the ARM64 program $1 by a script that runs it under QEMU.
wrap() {
    mv "$1" "$1.arm64"
    cat >"$1" <<'END'
#!/bin/sh
root=${0%/usr/lib/jvm/*}
exec "$root/../amd64/usr/bin/qemu-aarch64" -cpu neoverse-n1 -L "$root" "$0.arm64" "$@"
END
    chmod +x "$1"
}

mkdir -p "$folder"
exec 9<"$folder"
flock -w 3600 9
if [ ! -e "$folder/complete" ]; then
    rm -rf "$folder/amd64" "$folder/arm64"
    unpack amd64 qemu-user
    unpack arm64 openjdk-25-jre-headless
    find "$folder/amd64/usr/bin" -name 'qemu-*' ! -name qemu-aarch64 ! -name qemu-x86_64 -delete
    ln -s usr/lib "$folder/arm64/lib"
    # The Java's configuration is linked by absolute paths.
    find "$home" -type l -lname '/*' -exec sh -c 'ln -sfn "$0$(readlink "$1")" "$1"' "$folder/arm64" {} \;
    wrap "$home/bin/java"
    wrap "$home/lib/jspawnhelper"
    touch "$folder/complete"
fi
echo "$home"
