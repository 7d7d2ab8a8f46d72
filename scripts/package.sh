#!/bin/sh
# Builds the packages for users without a checkout: an archive with its own Java and the stock kernel
# and, if dpkg-deb is available, an equivalent Debian package. Both go to target/package. --folder
# builds only the archive's content, without AOT caches and translations.
set -eu
cd "$(dirname "$0")/.."
. scripts/jdk.sh
find_jdk || exit 125
scripts/is-built.sh || scripts/build.sh

# The Java modules that the jars need, plus what 'jdeps' misses: the daemon's logging and time zone
# names.
modules=java.base,java.desktop,java.logging,java.management,java.naming,java.net.http,java.security.sasl
modules=$modules,java.rmi,java.security.jgss,java.xml,jdk.crypto.ec,jdk.jfr,jdk.management,jdk.unsupported,jdk.zipfs

version=$(cat target/dist/.version)
machine=$(uname -m)
package=$PWD/target/package
name=queztl-$version-linux-$machine
home=$package/$name
rm -rf "$package"
mkdir -p "$home/scripts"
scripts/site.sh "$home/manual" &
site=$!
echo "queztl: building the bundled Java runtime ..." >&2
"$JAVA_HOME/bin/jlink" --add-modules "$modules" --strip-java-debug-attributes --no-header-files \
    --no-man-pages --generate-cds-archive --output "$home/runtime" >"$package/jlink.log" 2>&1 || {
    tail -n 5 "$package/jlink.log" >&2
    exit 125
}
cp -R target/dist "$home/dist"
rm -f "$home"/dist/.built "$home"/dist/.sources "$home"/dist/.version
manual='README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md deploy docs licenses'
cp -R queztl LICENSE $manual "$home/"
scripts/chart.sh "$home/deploy/helm" "$version"
cp scripts/jdk.sh scripts/environment.sh "$home/scripts/"
"$home/runtime/bin/java" -XX:+UseSerialGC --module-path "$home/dist" \
    -m io.queztl.cli/io.queztl.cli.ManualPages "$home/share"
"$home/runtime/bin/java" -XX:+UseSerialGC --module-path "$home/dist" \
    -m io.queztl.cli/io.queztl.cli.BundledLicenses "$home/dist" "$home/licenses"
echo "queztl: adding the stock kernel ..." >&2
QUEZTL_AOT=off "$home/queztl" offline export "$home/stock" kernel >/dev/null
wait $site || {
    [ $? = 4 ] || exit 125
    echo "queztl: this package has the manual only as Markdown, in its folder 'docs'." >&2
}
if [ "${1:-}" = --folder ]; then
    echo "$home"
    exit 0
fi
scripts/train-aot.sh "$home" /opt/queztl
tar -C "$package" --owner=0 --group=0 --sort=name -czf "$package/$name.tar.gz" "$name"
echo "$package/$name.tar.gz"

command -v dpkg-deb >/dev/null 2>&1 || exit 0
root=$package/root
mkdir -p "$root/DEBIAN" "$root/usr/lib" "$root/usr/bin" "$root/usr/share/doc/queztl" \
    "$root/usr/lib/systemd/user"
cp -R "$home" "$root/usr/lib/queztl"
doc=$root/usr/share/doc/queztl
for each in $manual; do
    mv "$root/usr/lib/queztl/$each" "$doc/"
done
# The daemon serves the site, and hosts may leave /usr/share/doc out.
[ ! -d "$home/manual" ] || ln -s ../../../lib/queztl/manual "$doc/html"
rm "$root/usr/lib/queztl/LICENSE"
ln -s ../../common-licenses/Apache-2.0 "$doc/LICENSE"
gzip -9n <CHANGELOG.md >"$doc/changelog.gz"
{
    echo "Copyright the Queztl authors. The licence's text is in /usr/share/common-licenses/Apache-2.0."
    echo "The licences of the bundled libraries are in /usr/share/doc/queztl/licenses."
    echo "The sources of Linux and BusyBox are named in /usr/lib/queztl/stock/SOURCES.txt."
    echo
    cat licenses/README.md
} >"$doc/copyright"
cp -R "$root/usr/lib/queztl/share/." "$root/usr/share/"
rm -rf "$root/usr/lib/queztl/share"
find "$root/usr/share/man" -type f -exec gzip -9n {} +
scripts/train-aot.sh "$root/usr/lib/queztl" /usr/lib/queztl
ln -s ../lib/queztl/queztl "$root/usr/bin/queztl"
cp deploy/systemd/*.service "$root/usr/lib/systemd/user/"
grep . >"$root/DEBIAN/control" <<CONTROL
Package: queztl
Version: $(echo "$version" | tr - '~')
Architecture: $(dpkg --print-architecture)
Maintainer: ${QUEZTL_MAINTAINER:-the Queztl authors}
${QUEZTL_PROJECT_URL:+Homepage: $QUEZTL_PROJECT_URL}
Installed-Size: $(du -sk "$root/usr" | cut -f 1)
Depends: libc6, zlib1g
Recommends: uidmap
Section: admin
Priority: optional
Description: runs Linux VMs without KVM and without root
 A hypervisor with its own x86-64 CPU: kernels, whole distributions, and OCI
 images as VMs.
CONTROL
dpkg-deb --root-owner-group -Zxz --build "$root" "$package/queztl_$(echo "$version" | tr - '~')_$(dpkg --print-architecture).deb" >/dev/null
rm -rf "$root"
ls "$package"/*.deb
