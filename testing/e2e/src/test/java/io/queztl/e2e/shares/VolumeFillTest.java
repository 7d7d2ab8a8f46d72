package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedImage;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What an image's guest finds in volumes: filled as in Docker, and subpaths. */
@Timeout(900)
class VolumeFillTest extends OwnFoldersFixture {
    private String image = "";

    @BeforeEach
    void serveImage() throws Exception {
        image = SharedImage.name();
    }

    private Path volume(String name) throws Exception {
        own.done("volume", "create", name);
        return folder.resolve("queztl/volumes/" + name + "/_data");
    }

    @Test
    void emptyVolumes_areFilledFromTheImage_unlessNocopy() throws Exception {
        Path filled = volume("filled");
        Path bare = volume("bare");
        Path parts = Files.createDirectories(volume("parts").resolve("a/b"));
        Files.writeString(parts.resolve("file"), "part\n");
        Files.createSymbolicLink(parts.resolve("../../link"), Path.of("a/b"));
        String script =
                "cat /sbin/part/file '/run/a b/file'; ls /etc/passwd; touch /etc/new || echo"
                        + " read-only";
        String out =
                own.done(
                        "run",
                        "--mount=type=volume,src=parts,dst=/sbin/part,volume-subpath=link",
                        "--tmpfs=/run",
                        "--volume=parts:/run/a b/file:subpath=a/b/file",
                        "--volume=filled:/etc:ro",
                        "--volume=bare:/sbin:nocopy",
                        image,
                        "sh",
                        "-c",
                        script);
        assertThat(out).isEqualTo("part\npart\n/etc/passwd\nread-only\n");
        assertThat(filled.toFile().list())
                .contains("passwd")
                .noneMatch(name -> name.startsWith(".q"));
        assertThat(bare.toFile().list()).containsExactly("part");
    }

    @Test
    void subpathThatLinksOutOfTheVolume_isRefused() throws Exception {
        Files.createSymbolicLink(volume("data").resolve("link"), folder);
        Queztl.Result result = own.run("run", "-v", "data:/data:subpath=link", "--exec", "true");
        assertThat(result.err()).contains("points outside the volume");
        assertThat(result.status()).isNotZero();
    }

    @Test
    @LongTest
    void twoVmsOnOneEmptyVolume_bothFindItWhole() throws Exception {
        Path volume = volume("data");
        Files.createDirectories(volume.resolve(".queztl-copying/of-a-vm-that-was-killed"));
        own.done("image", "pull", image);
        ProcessBuilder run =
                own.builder("run", "-v", "data:/bin", image, "ls", "-A", "/bin")
                        .redirectError(
                                ProcessBuilder.Redirect.appendTo(
                                        folder.resolve("errors").toFile()));
        for (Process vm : List.of(run.start(), run.start())) {
            assertThat(vm.inputReader().lines()).hasSize(17).contains("busybox", "wget");
            assertThat(vm.waitFor()).isZero();
        }
    }
}
