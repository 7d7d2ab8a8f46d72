package io.queztl.guests.stock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.mirror.Repository;
import io.queztl.guests.offline.Export;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A host without apt takes packages from a mirror on loopback, and exports them. */
class MirrorPackagesTest {
    private static final String KERNEL = "linux-image-cloud-amd64";

    private static @Nullable SignedMirror started;
    private static int suites;

    @TempDir Path folder = Path.of("");
    private final SignedMirror mirror = Objects.requireNonNull(started);
    private final String suite = "suite" + ++suites;
    private final Map<String, String> environment = new HashMap<>();
    private final List<String> progress = new ArrayList<>();

    @BeforeAll
    static void start(@TempDir Path files) throws Exception {
        started = new SignedMirror(files);
    }

    @AfterAll
    static void stop() throws Exception {
        if (started != null) {
            started.stop();
        }
    }

    @BeforeEach
    void publish() throws Exception {
        environment.put("PATH", folder.toString());
        environment.put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        addKernel(suite, "6.1.9-1");
        mirror.add(
                suite,
                "busybox-static",
                "1:1.35-4+b1",
                "Source: busybox (1:1.35-4)\nBuilt-Using: glibc (= 2.36-9)\n",
                Map.of("bin/busybox", "busybox"));
        mirror.sign(suite, "rsa", "");
        trust("rsa.gpg", suite);
    }

    private void addKernel(String to, String version) throws IOException {
        String name = "linux-image-" + version + "+deb-cloud-amd64";
        mirror.add(to, KERNEL, version, "Depends: " + name + " (= 1)\n", Map.of());
        mirror.addBinary(to, name, version, "Source: linux\n", DebFile.wholeKernel(version));
    }

    private void trust(String key, String names) throws IOException {
        sources(
                "test.sources",
                "Types: deb\nURIs: %s\nSuites: %s\nComponents: main\nSigned-By: %s\n"
                        .formatted(mirror.url(), names, mirror.key(key)));
    }

    private void sources(String file, String text) throws IOException {
        environment.put(
                AptSources.VARIABLE, Files.writeString(folder.resolve(file), text).toString());
    }

    private CacheFolder cache() {
        return CacheFolder.of(new Home(Map.copyOf(environment)));
    }

    private StockGuest obtain() {
        return StockGuest.obtain(cache(), progress::add);
    }

    private void assertRefused(String reason) {
        assertThatThrownBy(this::obtain)
                .isInstanceOf(CommandException.class)
                .hasMessageContaining(reason)
                .hasMessageContaining("QUEZTL_STOCK_DIR")
                .hasMessageNotContaining("--kernel");
        assertThat(StockGuest.identity(cache(), StockGuest.Flavour.CLOUD)).isNull();
    }

    @ParameterizedTest
    @CsvSource({
        "rsa, .gpg, SHA256",
        "rsa, .asc, SHA512",
        "ed25519, .gpg, SHA256",
        "ed25519, .asc, SHA512"
    })
    void signedSuite_givesKernelAndBusybox(String key, String form, String hash) throws Exception {
        mirror.sign(
                suite, key, "Valid-Until: Fri, 01 Jan 2100 00:00:00 UTC\n", "--digest-algo", hash);
        trust(key + form, suite);
        StockGuest guest = obtain();
        assertThat(guest.kernel()).hasBinaryContent(DebFile.kernel("6.1.9-1"));
        assertThat(guest.busybox()).hasContent("busybox");
    }

    @Test
    void severalSuites_giveTheNewestButNoBackport_andReportOneThatFails() throws Exception {
        addKernel(suite + "-security", "6.1.10-1");
        mirror.sign(suite + "-security", "rsa", "");
        addKernel(suite + "-backports", "6.12.1-1");
        mirror.sign(suite + "-backports", "rsa", "NotAutomatic: yes\n");
        trust("rsa.gpg", "%1$s-backports gone %1$s-security %1$s".formatted(suite));
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.1.10-1"));
        assertThat(progress).anyMatch(line -> line.matches("skipping .* gone: .*status 404"));
    }

    @Test
    void series612_isPreferredOnlyTo61() throws Exception {
        Path index = obtain().modules().resolve(StockModules.INDEX);
        String name = "linux-image-6.12.3+deb-cloud-amd64";
        mirror.add(
                suite,
                "linux-image-6.12-cloud-amd64",
                "6.12.3",
                "Depends: " + name + "\n",
                Map.of());
        mirror.addBinary(suite, name, "6.12.3", "", DebFile.wholeKernel("6.12.3"));
        mirror.sign(suite, "rsa", "");
        trust("rsa.gpg", suite);
        // Fetching missing drivers does not change the series under stored VMs.
        Files.writeString(index, "");
        progress.clear();
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.1.9-1"));
        assertThat(progress).anyMatch(line -> line.contains("linux-image-6.1.9-1"));

        FileTrees.deleteQuietly(cache().root());
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.12.3"));

        FileTrees.deleteQuietly(cache().root());
        addKernel(suite + "-security", "6.17.1-1");
        mirror.sign(suite + "-security", "rsa", "");
        trust("rsa.gpg", "%1$s-security %1$s".formatted(suite));
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.17.1-1"));
    }

    @Test
    void splitKernel_isFetchedAndExported() throws Exception {
        String split = suite + "-split";
        mirror.add(split, KERNEL, "7.2", "Depends: binary (= 7.2),\n base (= 7.2)\n", Map.of());
        String tree = "usr/lib/modules/7.2/";
        mirror.addBinary(
                split, "binary", "7.2", "", Map.of(tree + "vmlinuz", DebFile.kernel("7.2")));
        mirror.add(split, "base", "7.2", "", Map.of(tree + "modules.builtin", DebFile.BUILT_IN));
        mirror.sign(split, "rsa", "");
        trust("rsa.gpg", split + " " + suite);
        Path export = folder.resolve("export");
        new Export(cache(), List.of(), _ -> {}).write(export, List.of(Export.Part.KERNEL));
        assertThat(export.resolve("debian/vmlinuz-7.2")).hasBinaryContent(DebFile.kernel("7.2"));
        assertThat(export.resolve("debian/unpacked-vmlinuz-7.2")).doesNotExist();
        assertThat(export.resolve("SOURCES.txt")).content().contains("binary 7.2", "base 7.2");
    }

    @Test
    void mirrorInAFolder_isRead() throws Exception {
        sources(
                "test.list",
                "deb [arch=amd64 signed-by=%s] file:%s %s main # a comment\n"
                        .formatted(mirror.key("rsa.gpg"), mirror.file(""), suite));
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.1.9-1"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"dists/%s/main/binary-amd64/Packages.xz", "pool/%s/busybox-static.deb"})
    void changedFile_isRefused(String path) throws Exception {
        Path file = mirror.file(path.formatted(suite));
        byte[] bytes = Files.readAllBytes(file);
        bytes[bytes.length / 2] ^= 1;
        Files.write(file, bytes);
        assertRefused(file.getFileName() + " does not match the checksum in the signed index");
    }

    @Test
    void changedTruncatedOrUnsignedRelease_isRefused() throws Exception {
        Path file = mirror.file("dists/" + suite + "/InRelease");
        String signed = Files.readString(file);
        for (String text :
                List.of(
                        signed.replace("-Dash: yes", "-Dash: no"),
                        "Codename: other\n\n" + signed,
                        signed.replaceFirst("(?s)(SIGNATURE-----\n\n.{64}\n).*?\n=", "$1="),
                        Files.readString(file.resolveSibling("Release")))) {
            Files.writeString(file, text);
            assertRefused("InRelease has no valid signature");
        }
    }

    @Test
    void textAfterTheSignature_isIgnored() throws Exception {
        Path file = mirror.file("dists/" + suite + "/InRelease");
        Files.writeString(file, "Codename: other\nSHA256:\n", StandardOpenOption.APPEND);
        assertThat(obtain().kernel()).hasBinaryContent(DebFile.kernel("6.1.9-1"));
    }

    @ParameterizedTest
    @CsvSource({"ed25519, rsa, SHA256", "weak, weak, SHA256", "rsa, rsa, SHA1"})
    void otherKeyOrWeakSignature_isRefused(String signer, String trusted, String hash)
            throws Exception {
        mirror.sign(suite, signer, "", "--digest-algo", hash);
        trust(trusted + ".gpg", suite);
        assertRefused("InRelease has no valid signature by the keys of its Signed-By");
    }

    @Test
    void revokedKey_isRefused() throws Exception {
        mirror.generate("lost", "ed25519");
        mirror.sign(suite, "lost", "");
        mirror.revoke("lost");
        trust("lost.gpg", suite);
        assertRefused("InRelease has no valid signature");
    }

    @Test
    void expiredIndexOrThatOfAnotherSuite_isRefused() throws Exception {
        mirror.sign(suite, "rsa", "Valid-Until: Wed, 01 Jan 2020 00:00:00 UTC\n");
        assertRefused("expired on Wed, 01 Jan 2020");
        Files.move(mirror.file("dists/" + suite), mirror.file("dists/moved"));
        trust("rsa.gpg", "moved");
        assertRefused("is the index of another suite");
    }

    @Test
    void namedMirror_mustHaveDebiansSignature() throws Exception {
        addKernel("bookworm", "6.1.9-1");
        mirror.sign("bookworm", "rsa", "");
        environment.put(MirrorPackages.VARIABLE, mirror.url());
        assertThatThrownBy(this::obtain).hasMessageContaining("both QUEZTL_APT_SOURCES and");
        environment.remove(AptSources.VARIABLE);
        assertRefused("/dists/bookworm/InRelease has no valid signature by Debian's archive keys");
        environment.put(MirrorPackages.VARIABLE, mirror.url().replace("//", "//me:secret@"));
        assertRefused("URL without a password");
        assertThat(progress).noneMatch(line -> line.contains("secret"));
    }

    @Test
    void namedMirrorWithDebiansLayout_isAlsoAskedForSecurityUpdates() {
        environment.remove(AptSources.VARIABLE);
        environment.put(MirrorPackages.VARIABLE, mirror.url() + "/debian/");
        assertRefused("/debian/dists/bookworm/InRelease");
        assertThat(progress)
                .anyMatch(line ->
                        line.contains("/debian-security/dists/bookworm-security/InRelease"));
    }

    @Test
    void namedMirrorOnAHostCalledDebian_isTheOnlySource() {
        assertThat(Repository.ofMirror("http://debian/")).hasSize(1);
    }

    @Test
    void hostsSources_areUsed() throws Exception {
        Path etc = folder.resolve("etc");
        Files.createDirectories(etc.resolve("sources.list.d"));
        AptSources none = new AptSources(null, "");
        Files.copy(folder.resolve("test.sources"), etc.resolve("sources.list.d/debian.sources"));
        Files.writeString(
                etc.resolve("sources.list.d/vendor.list"), "deb " + mirror.url() + " vendor main");
        PackageSource packages =
                MirrorPackages.open(folder, none, etc, cache().home(), progress::add);
        assertThat(packages.version(packages.update(List.of("other", KERNEL))))
                .isEqualTo("6.1.9-1");
        assertThat(progress).noneMatch(line -> line.contains("vendor"));
    }

    /** Opens the kernel's source on a host whose mirror on loopback stands for Debian's servers. */
    private PackageSource kernelSource(String osRelease) throws IOException {
        return new KernelSources(
                        Files.writeString(folder.resolve("os-release"), osRelease),
                        Repository.read(folder.resolve("test.sources")))
                .open(
                        folder.resolve("work"),
                        new AptSources(null, ""),
                        cache().home(),
                        progress::add);
    }

    private void installApt() throws IOException {
        Files.createSymbolicLink(folder.resolve("apt-get"), Path.of("/bin/false"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"ID=ubuntu\nID_LIKE=debian\n", "ID=debian\nVERSION_ID=\"11\"\n", ""})
    void otherHostThanTheTestedDebian_takesTheKernelFromDebiansServers(String osRelease)
            throws Exception {
        installApt();
        assertThat(kernelSource(osRelease).version(KERNEL)).isEqualTo("6.1.9-1");
    }

    @Test
    void testedDebian_usesItsOwnApt() throws Exception {
        installApt();
        assertThat(kernelSource("ID=debian\nVERSION_ID=\"13\"\n")).isInstanceOf(Apt.class);
        assertThat(progress).isEmpty();
    }

    @Test
    void withoutDebiansServers_theHostsAptIsUsed_orTheErrorNamesTheSetting() throws Exception {
        trust("rsa.gpg", "gone");
        assertThatThrownBy(() -> kernelSource("ID=fedora\n"))
                .isInstanceOfSatisfying(
                        AptException.class,
                        e -> assertThat(e.advice()).contains("set QUEZTL_PACKAGE_MIRROR"));
        installApt();
        assertThat(kernelSource("ID=ubuntu\n")).isInstanceOf(Apt.class);
        assertThat(progress.getLast()).contains("this host's apt sources");
    }

    @Test
    void export_namesItsSources_andServesAHostWithNothing() throws Exception {
        mirror.add(suite, "linux-image-amd64", "1", "Depends: linux-image-7-amd64\n", Map.of());
        mirror.addBinary(suite, "linux-image-7-amd64", "7", "", DebFile.wholeKernel("7-amd64"));
        mirror.add(suite, "seabios", "1", "", Map.of("usr/share/seabios/bios-256k.bin", "bios"));
        mirror.add(
                suite,
                "ovmf",
                "2",
                "Source: edk2\n",
                Map.of(
                        "usr/share/OVMF/OVMF_CODE.fd",
                        "code",
                        "usr/share/OVMF/OVMF_VARS.fd",
                        "vars"));
        mirror.add(suite, "llvm-spirv-15", "15", "", Map.of("usr/bin/llvm-spirv-15", "spirv"));
        for (String name :
                List.of("clang-15", "llvm-15", "libclang-common-15-dev", "libclang-cpp15")) {
            mirror.add(suite, name, "15", "", Map.of());
        }
        mirror.sign(suite, "rsa", "");
        // As an earlier version has cached it.
        FileTrees.deleteQuietly(obtain().kernel().resolveSibling("licenses-6.1.9-1"));
        Path export = folder.resolve("export");
        new Export(cache(), List.of(15), progress::add).write(export, Export.Part.USUAL);
        new Export(cache(), List.of(15), progress::add)
                .write(export, List.of(Export.Part.GENERIC_KERNEL));
        assertThat(export.resolve("SOURCES.txt"))
                .content()
                .contains(
                        "  busybox-static 1:1.35-4+b1: busybox=1:1.35-4 glibc=2.36-9\n",
                        "  linux-image-6.1.9-1+deb-cloud-amd64 6.1.9-1: linux=6.1.9-1\n",
                        "  linux-image-7-amd64 7: linux-image-7-amd64=7\n",
                        "  ovmf 2: edk2=2\n",
                        "  clang-15 15: clang-15=15\n");
        assertThat(export.resolve("debian-generic/licenses-7-amd64/busybox-static.copyright"))
                .hasContent("busybox-static");
        assertThat(export.resolve("firmware/usr/share/OVMF/OVMF_CODE.fd")).hasContent("code");

        environment.remove(AptSources.VARIABLE);
        environment.put(MirrorPackages.VARIABLE, mirror.url() + "/nothing");
        environment.put(Bundles.VARIABLE, export.toString());
        environment.put("XDG_CACHE_HOME", folder.resolve("empty").toString());
        progress.clear();
        assertThat(obtain().kernel())
                .startsWith(export)
                .hasBinaryContent(DebFile.kernel("6.1.9-1"));
        assertThat(StockGuest.obtain(cache(), StockGuest.Flavour.GENERIC, progress::add).kernel())
                .hasBinaryContent(DebFile.kernel("7-amd64"));
        String translator = "usr/bin/llvm-spirv-15";
        assertThat(
                        LlvmPackages.obtain(
                                cache(),
                                List.of(15),
                                root -> Files.isExecutable(root.resolve(translator)),
                                progress::add))
                .startsWith(export);
        assertThat(progress).isEmpty();
    }

    @Test
    void exportedDebian_isFoundWithAnEmptyCache_andNeverRemoved() throws Exception {
        Path built = cache().folder(DebianImage.FOLDER);
        byte[] disk = new byte[1 << 20];
        disk[200_000] = 1;
        Files.write(built.resolve("disk.raw"), disk);
        Files.writeString(built.resolve("image.properties"), "version=4\nbytes=1\n");
        Path export = folder.resolve("export");
        new Export(cache(), List.of(), _ -> {}).write(export, List.of(Export.Part.DEBIAN));
        assertThat(DebianImage.remove(cache())).isTrue();
        assertThatThrownBy(() -> DebianImage.obtain(cache(), _ -> {}))
                .hasMessageContaining("queztl offline export FOLDER debian");

        environment.put(Bundles.VARIABLE, export.toString());
        assertThat(DebianImage.remove(cache())).isFalse();
        assertThat(DebianImage.obtain(cache(), _ -> {}).disk())
                .startsWith(export)
                .hasBinaryContent(disk);
    }

    @Test
    void export_intoAFolderWithOtherFiles_changesNothing() throws Exception {
        Path own = Files.createDirectories(folder.resolve("project/debian"));
        Files.writeString(own.resolveSibling("SOURCES.txt"), "setup.py\n");
        assertThatThrownBy(() ->
                        new Export(cache(), List.of(), _ -> {})
                                .write(folder.resolve("project"), Export.Part.USUAL))
                .hasMessageContaining("neither an empty folder nor an export");
        assertThat(own).isEmptyDirectory();
        assertThat(own.resolveSibling("SOURCES.txt")).hasContent("setup.py");
    }
}
