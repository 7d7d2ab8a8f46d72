# shellcheck shell=sh
# Sourced by scripts that take a kernel from apt, however Debian divides it among packages.

# Prints the packages behind metapackage $1 that belong to one build of the kernel: those that are
# needed in an exact version, or have the release in their name.
kernel_packages() (
    for name in $(apt-cache show --no-all-versions "$1" | sed -n 's/^Depends://p' | tr , '\n' |
        sed -n -e 's/^ *\([^ ]*\) (=.*/\1/p' -e 's/^ *\([^ ]*[0-9]\.[0-9][^ ]*\).*/\1/p'); do
        echo "$name"
        kernel_packages "$name"
    done | sort -u
)

# Prints the kernel's file in folder $1, into which those packages are unpacked. Afterwards, lib in
# that folder has all that usr/lib has, such as the modules.
kernel_file() (
    for folder in lib lib64; do
        [ ! -d "$1/usr/$folder" ] || cp -Rdlf "$1/usr/$folder" "$1/"
    done
    for file in "$1"/boot/vmlinuz-* "$1"/lib/modules/*/vmlinuz; do
        [ ! -f "$file" ] || { echo "$file" && exit 0; }
    done
    echo "the packages in $1 have no kernel" >&2
    exit 1
)
