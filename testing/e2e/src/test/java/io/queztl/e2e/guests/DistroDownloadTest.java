package io.queztl.e2e.guests;

import static io.queztl.e2e.guests.DistroMirror.PUBLISHER;
import static io.queztl.e2e.guests.DistroMirror.STRANGER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.spec.Guest;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The download, verification and cache of {@code --distro}, with small images that do not boot. */
@Timeout(600)
class DistroDownloadTest extends DistroFixture {
    private static final int BYTES = 4 << 20;
    private static final int BAD_IMAGE = 9;

    private static byte[] content(int seed) {
        byte[] bytes = new byte[BYTES];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }

    private Path image(int seed) throws Exception {
        Prerequisites.require(Files.exists(Tool.find("qemu-img")), "qemu-img is not installed");
        Path raw = Files.write(folder.resolve(seed + ".raw"), content(seed));
        Path image = folder.resolve(seed + ".qcow2");
        Tool.run(
                "qemu-img",
                "convert",
                "-c",
                "-f",
                "raw",
                "-O",
                "qcow2",
                raw.toString(),
                image.toString());
        return image;
    }

    private Path cache(String distro) {
        return folder.resolve("cache/queztl/distros/" + distro.replace(':', '-'));
    }

    private Path onlyFile(String distro) throws IOException {
        try (Stream<Path> files = Files.list(cache(distro))) {
            return assertThat(files.toList()).singleElement().actual();
        }
    }

    private void assertCached(String distro, int seed) throws IOException {
        try (InputStream in = Files.newInputStream(onlyFile(distro))) {
            assertThat(Arrays.mismatch(in.readNBytes(BYTES), content(seed))).isEqualTo(-1);
        }
    }

    private void assertRefused(String distro, String reason) throws Exception {
        Queztl.Result result = own.run("run", "--distro", distro, "--pull", "always");
        assertThat(result.err()).contains(reason);
        assertThat(result.status()).as(result.err()).isEqualTo(BAD_IMAGE);
    }

    /** Breaks a download's connection, and kills the command when it has tried again. */
    private void interrupt(String distro) throws Exception {
        mirror().breakAt = BYTES / 2;
        Process pull =
                own.builder("distro", "pull", distro)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("pull.log").toFile())
                        .start();
        await("a request for the rest")
                .until(() -> mirror().downloads.stream().anyMatch(from -> from > 0));
        pull.destroyForcibly().waitFor();
        mirror().breakAt = Long.MAX_VALUE;
        mirror().downloads.clear();
    }

    @Test
    @Journey("Ubuntu, Debian and Alpine")
    void ubuntu_isResumed_andNotReplacedByAWrongChecksumOrSignature() throws Exception {
        String name = "ubuntu:22.04";
        mirror().publish(name, image(1), PUBLISHER);
        interrupt(name);
        long kept = Files.size(onlyFile(name));
        assertThat(own.run("distro", "pull", name).err()).contains("of 4 MiB");
        assertThat(mirror().downloads).containsExactly(kept);

        mirror().publish(name, image(2), STRANGER);
        assertRefused(name, "SHA256SUMS has no valid signature");
        mirror().publish(name, image(2), PUBLISHER);
        mirror().replace(name, image(3));
        assertRefused(name, "does not match its published checksum");
        assertCached(name, 1);
    }

    @Test
    void ubuntuFromAMirror_needsNoKeyServer() throws Exception {
        Home home =
                new Home(
                        Map.of(
                                "XDG_CACHE_HOME",
                                folder + "/cache",
                                "QUEZTL_UBUNTU_MIRROR",
                                mirror().url() + "/ubuntu/"));
        Distro real = Distro.named("ubuntu:24.04");
        String fingerprint = Objects.requireNonNull(real.publisher().signing()).fingerprint();
        Distro.Signing signing =
                new Distro.Signing(
                        Distro.Signed.CHECKSUMS, ".gpg", fingerprint, mirror().url() + "/missing");
        Distro.Publisher publisher =
                new Distro.Publisher("ubuntu", mirror().url(), "sha256", "SHA256SUMS", signing);
        mirror().publish(real.name(), image(1), STRANGER);
        DistroImage image =
                new DistroImage(
                        new Distro(real.name(), publisher, real.folder(), real.file()), home);
        assertThatThrownBy(() -> image.obtain(Guest.Pull.MISSING, _ -> {}))
                .hasMessageContaining("no valid signature by the key " + fingerprint);
    }

    @Test
    void keyFromAServer_mustHaveThePinnedFingerprint() throws Exception {
        Home home = new Home(Map.of("XDG_CACHE_HOME", folder + "/cache"));
        Distro real = Distro.named("alpine");
        for (String key : List.of(STRANGER, PUBLISHER)) {
            mirror().publish("alpine", image(1), key);
            Distro.Signing signing =
                    new Distro.Signing(
                            Distro.Signed.IMAGE,
                            ".asc",
                            mirror().fingerprint(PUBLISHER),
                            mirror().url() + "/" + key + ".asc");
            Distro.Publisher publisher =
                    new Distro.Publisher(
                            "alpine", mirror().url() + "/alpine/", "sha512", null, signing);
            DistroImage image =
                    new DistroImage(
                            new Distro("alpine", publisher, real.folder(), real.file()), home);
            if (key.equals(STRANGER)) {
                assertThatThrownBy(() -> image.obtain(Guest.Pull.MISSING, _ -> {}))
                        .hasMessageContaining("no valid signature");
                assertThat(image.cached()).isNull();
            } else {
                assertThat(image.obtain(Guest.Pull.MISSING, _ -> {})).exists();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"ubuntu:24.04", "debian:13", "alpine"})
    @LongTest
    void image_isVerifiedUpdatedAndDeleted(String name) throws Exception {
        assertRefused(name, "HTTP status 404");
        if (!name.startsWith("debian")) {
            mirror().publish(name, image(1), STRANGER);
            assertRefused(name, "has no valid signature");
        }
        mirror().publish(name, image(2), PUBLISHER);
        mirror().replace(name, image(3));
        assertRefused(name, "does not match its published checksum");
        own.refused(BAD_IMAGE, "not on this host", "run", "--distro", name, "--pull", "never");
        mirror().downloads.clear();
        for (int seed : new int[] {4, 4, 5}) {
            mirror().publish(name, image(seed), PUBLISHER);
            own.done("distro", "pull", name);
            assertCached(name, seed);
        }
        assertThat(mirror().downloads).hasSize(2);
        own.done("distro", "rm", name);
        assertThat(cache(name)).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @LongTest
    void damagedPartialDownload_isFetchedAgain(boolean ranges) throws Exception {
        mirror().publish("debian:12", image(1), PUBLISHER);
        interrupt("debian:12");
        Files.writeString(onlyFile("debian:12"), "damage", StandardOpenOption.WRITE);
        mirror().servesRanges = ranges;
        own.done("distro", "pull", "debian:12");
        assertCached("debian:12", 1);
    }

    @Test
    @LongTest
    void imageWithABackingFile_isRefused() throws Exception {
        Path overlay = folder.resolve("overlay");
        Tool.run(
                "qemu-img",
                "create",
                "-f",
                "qcow2",
                "-F",
                "qcow2",
                "-b",
                image(1).toString(),
                overlay.toString());
        mirror().publish("debian:12", overlay, PUBLISHER);
        assertRefused("debian:12", "backing");
    }

    @Test
    @LongTest
    void cacheOfVersion1_isListedAndPruned() throws Exception {
        Path disk =
                Files.createDirectories(cache("ubuntu:22.04"))
                        .resolve("sha256-" + "1".repeat(64) + ".v1.raw");
        Tool.run("truncate", "-s", "20G", disk.toString());
        assertThat(own.done("distro", "ls"))
                .containsPattern("ubuntu:22.04 +ubuntu +sha256, signature +20")
                .containsPattern("debian:13 +debian +sha512 +- ");
        assertThat(own.done("df", "-v")).contains("ubuntu:22.04");
        assertThat(own.done("prune", "-f", "--cache")).contains("distros ubuntu:22.04");
        assertThat(disk).doesNotExist();
        own.refused(2, "expected one of ubuntu:22.04", "run", "--distro", "ubuntu");
        own.refused(2, "leave 'ls' out", "run", "--distro", "alpine", "ls");
    }
}
