package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.guests.oci.ImageStore;
import io.queztl.images.disk.ImageAccess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Images that share the layers of the image that they were built from. */
@WhenChanged({"guests.oci", "images.ext4", "images.tree"})
class LargeImageTest extends DockerFixture {
    private static final String LOOK =
            "cd /d; busybox find . -type f | busybox sort | busybox xargs busybox grep .; busybox stat -c %h other/link";
    private static final String FILES =
            "./deep/er/same:new\n./moved/file:linked\n./other/link:linked\n2\n";

    private void build(String name, String base, String command) throws Exception {
        Queztl.Result result =
                docker(
                        "FROM %s\nRUN %s\n".formatted(base, command),
                        "build",
                        "-q",
                        "-t",
                        name,
                        "-");
        assertThat(result.status()).as(result.toString()).isZero();
    }

    /** The files of an image's disk, by their identities on the host. */
    private List<Object> filesOf(String name) throws IOException {
        Home home = home();
        Path disk =
                new ImageStore(CacheFolder.of(home), home, _ -> {})
                        .stored(ImageReference.parse(name))
                        .disk();
        List<Object> inodes = new ArrayList<>();
        for (Path file : ImageAccess.withParts(disk)) {
            if (Files.size(file) > 1 << 20) {
                inodes.add(Files.getAttribute(file, "unix:ino"));
            }
        }
        return inodes;
    }

    @Test
    void smallChanges_shareTheBase_andEqualTheLayers() throws Exception {
        build(
                "large",
                image,
                "busybox yes | busybox head -c 40000000 >/large; busybox mkdir -p /d/deep/er /d/first /d/other; cd /d; echo old >deep/er/same; busybox touch -t 200101010000 deep/er/same; echo x >gone; echo linked >first/file; busybox ln first/file other/link");
        build(
                "changed",
                "large",
                "cd /d; echo new 1<>deep/er/same; busybox touch -t 200101010000 deep/er/same; busybox rm gone; busybox mv first moved");
        assertThat(filesOf("changed")).isNotEmpty().hasSameElementsAs(filesOf("large"));
        // The guest is booted, cached, and restored.
        for (int run = 0; run < 3; run++) {
            assertThat(done("run", "--rm", "changed", "sh", "-c", LOOK)).isEqualTo(FILES);
        }

        done("create", "--name=early", "large", "cat", "/d/gone");
        String first = done("inspect", "-f", "{{.Id}}", "large").strip();
        done("tag", "changed", "large");
        assertThat(done("ps", "-a", "--no-trunc", "--format={{.Image}}", "--filter=name=early"))
                .isEqualTo(first + "\n");
        assertThat(done("images", "-q", "--no-trunc", "--filter=dangling=true")).contains(first);
        assertThat(done("start", "-a", "early")).isEqualTo("x\n");

        done("run", "-d", "--name=box", "changed", "sleep", "1000");
        done("exec", "box", "sh", "-c", "echo note >/note");
        assertThat(done("diff", "box")).contains("A /note").doesNotContain("/d/");
        done("commit", "box", "committed");
        own.done("migrate", "box");
        assertThat(done("exec", "box", "sh", "-c", LOOK)).isEqualTo(FILES);
        done("rm", "-f", "box", "early");
        done("rmi", "large", "changed", first);

        String all = LOOK + "; cat /note";
        assertThat(own.done("run", "committed", "sh", "-c", all)).isEqualTo(FILES + "note\n");
        assertThat(done("run", "--rm", "--storage-opt=size=1G", "committed", "sh", "-c", all))
                .isEqualTo(FILES + "note\n");
        done("rmi", "committed");
    }
}
