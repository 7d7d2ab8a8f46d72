package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Ids, digests and layers on their way between Queztl, a registry, skopeo, umoci and Podman. */
@Timeout(900)
class ImageLayersTest extends DockerFixture {
    private static final String IDENTITY = "{{.Id}} {{.RepoDigests}}";

    private String inspect(String name, String format) throws Exception {
        return done("image", "inspect", "-f", format, name).strip();
    }

    private String digest(String name) throws Exception {
        return inspect(name, "{{index .RepoDigests 0}}").replaceFirst(".*@", "");
    }

    private List<String> layers(String name) throws Exception {
        return List.of(inspect(name, "{{range .RootFS.Layers}}{{.}} {{end}}").split(" "));
    }

    private void build(String name, String steps) throws Exception {
        Path context = Files.createDirectories(folder.resolve("context"));
        Files.writeString(context.resolve("Dockerfile"), "FROM " + image + "\n" + steps);
        Files.writeString(context.resolve("five"), "12345");
        done("build", "-t", name, context.toString());
    }

    private String tool(String line) throws Exception {
        String[] words = line.split(" ");
        Prerequisites.require(Files.exists(Tool.find(words[0])), words[0] + " is not installed");
        return Tool.run(builder().command(words).directory(folder.toFile())).strip();
    }

    @Test
    void builtImage_addsALayerForEachStep_andSurvivesPushPullSaveAndLoad() throws Exception {
        useOwnImage();
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String base = registry.host() + "/base:1";
            String app = registry.host() + "/app:1";
            done("tag", image, base);
            assertThat(done("push", base)).contains("digest: " + digest(image));

            build(app, "COPY five /a\nCOPY five /b\nENV A=b\n");
            assertThat(layers(app)).hasSize(3).startsWith(layers(image).getFirst());
            assertThat(done("history", "-H=false", "--format={{.Size}} {{.CreatedBy}}", app))
                    .matches("0 ENV A=b\n5 COPY five /b\n5 COPY five /a\n[0-9]{6,} \n");
            String identity = inspect(app, IDENTITY);
            String pushed = done("push", app);
            assertThat(pushed).contains("Mounted from base", digest(app));
            assertThat(pushed.lines()).filteredOn(line -> line.endsWith("Pushed")).hasSize(2);

            done("rmi", app);
            done("builder", "prune", "-af");
            assertThat(done("pull", app)).containsOnlyOnce("Already exists");
            assertThat(inspect(app, IDENTITY)).isEqualTo(identity);
            done("save", "-o", folder + "/saved.tar", app, base);
            String ofBase = digest(base);
            done("rmi", app, base, image);
            done("load", "-i", folder + "/saved.tar");
            assertThat(inspect(app, IDENTITY)).isEqualTo(identity);
            assertThat(digest(base)).isEqualTo(ofBase);
        }
    }

    @Test
    @LongTest
    void layersOfBuildAndCommit_areUnpackedByUmoci() throws Exception {
        String steps =
                "COPY five /d/five\nRUN busybox rm -r /sbin && busybox ln /etc/passwd /linked && echo x >/gone\n";
        build("app:1", steps);
        String identity = inspect("app:1", IDENTITY);
        done("rmi", "app:1");
        build("app:1", steps);
        assertThat(inspect("app:1", IDENTITY)).isEqualTo(identity);

        done("run", "-d", "--name=c", "app:1", "sleep", "1000");
        done(
                "exec",
                "c",
                "sh",
                "-ec",
                "touch -r /d/five /gone; echo -n other >/d/five; touch -r /gone /d/five; busybox rm /gone");
        done("commit", "c", "app:2");
        done("rm", "-f", "c");
        assertThat(layers("app:2")).hasSize(4).containsSequence(layers("app:1"));
        assertThat(done("history", "-H=false", "--format={{.Size}} {{.CreatedBy}}", "app:2"))
                .startsWith("5 sleep 1000\n")
                .contains("5 COPY five");

        done("save", "-o", folder + "/saved.tar", "app:2");
        tool("tar -xf saved.tar --one-top-level");
        tool("umoci unpack --rootless --image saved:2 bundle");
        Path root = folder.resolve("bundle/rootfs");
        assertThat(root.resolve("d/five")).hasContent("other");
        assertThat(Files.isSameFile(root.resolve("linked"), root.resolve("etc/passwd"))).isTrue();
        for (String name : List.of("sbin", "gone", ".dockerenv", "etc/resolv.conf")) {
            assertThat(root.resolve(name)).doesNotExist();
        }
    }

    @Test
    @LongTest
    void archives_areExchangedWithSkopeoAndPodman() throws Exception {
        build("app:1", "COPY five /a\n");
        String id = inspect("app:1", "{{.Id}}");
        done("save", "-o", folder + "/saved.tar", "app:1");
        assertThat(tool("skopeo inspect -f {{.Digest}} oci-archive:saved.tar"))
                .isEqualTo(digest("app:1"));
        String podman =
                "podman --root %s/store --runroot %1$s/r --storage-driver vfs ".formatted(folder);
        assertThat(tool(podman + "load -q -i saved.tar")).contains("app:1");
        assertThat(tool(podman + "inspect -f sha256:{{.Id}} app:1")).endsWith(id);
        assertThat(tool(podman + "history app:1")).contains("COPY five /a");

        tool(podman + "save -q -o classic.tar app:1");
        tool("skopeo copy docker-archive:saved.tar docker-archive:copied.tar:app:1");
        tool(
                "skopeo copy --dest-compress-format zstd oci-archive:saved.tar oci-archive:oci.tar:app:1");
        for (String archive : List.of("classic.tar", "copied.tar", "oci.tar")) {
            done("rmi", "app:1");
            done("load", "-i", folder + "/" + archive);
            assertThat(inspect("app:1", "{{.Id}}")).as(archive).isEqualTo(id);
        }
        assertThat(digest("app:1"))
                .isEqualTo(tool("skopeo inspect -f {{.Digest}} oci-archive:oci.tar"));

        // Most images on Docker Hub have a manifest in Docker's format.
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String name = registry.host() + "/older:1";
            tool(
                    "skopeo copy -f v2s2 --dest-tls-verify=false docker-archive:classic.tar docker://"
                            + name);
            done("pull", name);
            String identity = inspect(name, IDENTITY);
            done("save", "-o", folder + "/older.tar", name);
            done("rmi", name);
            done("load", "-i", folder + "/older.tar");
            assertThat(inspect(name, IDENTITY)).isEqualTo(identity);
            assertThat(tool(podman + "load -q -i older.tar")).contains(name);
        }
    }
}
