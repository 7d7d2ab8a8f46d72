package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Images as Debian's own tools build and push them, each run. Most hold what {@code
 * tools/Dockerfile} says, which {@code tools/check} looks at in the guest.
 */
@Timeout(1800)
@LongTest
class ImageToolsTest {
    /** The tools keep what they make in the test's folder. */
    private static final String TOOLS =
            """
            buildah() { command buildah --storage-driver vfs --root "$PWD/r" --runroot "$PWD/s" "$@"; }
            podman() { command podman --storage-driver vfs --root "$PWD/r" --runroot "$PWD/s" "$@"; }
            push() { buildah push --tls-verify=false "$@" "docker://$IMAGE"; }
            copy() { skopeo copy --dest-tls-verify=false "$@" "docker://$IMAGE"; }
            # Docker with a daemon of its own, which leaves the host's network alone.
            docker_build() {
                # Debian's client: another on the PATH may lack BuildKit.
                PATH=/usr/bin:$PATH
                d=$(mktemp -d -p "$PWD")
                dockerd --iptables=false --ip-forward=false --ip-masq=false --bridge=none \\
                    --data-root "$d/data" --exec-root "$d/exec" -H "unix://$d/s" -p "$d/pid" &
                trap "kill $!; wait" EXIT
                while ! docker -H "unix://$d/s" info >/dev/null; do kill -0 $!; sleep 1; done
                # Its COPY leaves capabilities behind.
                sed 's|"/check"|"/check", "nocapabilities"|' ctx/Dockerfile |
                    docker -H "unix://$d/s" build --network none -t "$IMAGE" "$@" -f - ctx
                docker -H "unix://$d/s" push "$IMAGE"
            }
            # Standard input, a tar archive, as an image: podman keeps its bytes.
            import() {
                podman import -c 'USER app' -c 'VOLUME /data/here' -c "CMD $1" - i:1
                podman push --tls-verify=false i:1 "docker://$IMAGE"
            }
            """;

    private static final String BUILD =
            """
            cp /bin/busybox ctx/
            mkdir ctx/capable
            cp /bin/busybox ctx/capable/chown
            setcap cap_chown+ep ctx/capable/chown
            chmod +x ctx/check
            buildah build --format docker --isolation chroot --network host --layers -t t:1 ctx
            podman create --name c t:1
            mkdir tree
            podman export c | tar --xattrs --xattrs-include='*' -C tree -x
            """;

    private static final String GZIP = "vnd.oci.image.layer.v1.tar+gzip";
    private static final String ZSTD = "vnd.oci.image.layer.v1.tar+zstd";
    private static final String DOCKER = "vnd.docker.image.rootfs.diff.tar.gzip";

    /** A way to make an image, as lines of a shell that push it to {@code $IMAGE}. */
    enum Way {
        BUILDAH_OCI(GZIP, "push --format oci localhost/t:1"),
        BUILDAH_DOCKER(DOCKER, "push --format v2s2 localhost/t:1"),
        BUILDAH_ZSTD(ZSTD, "push --format oci --compression-format zstd localhost/t:1"),
        BUILDAH_INDEX(
                "vnd.oci.image.index",
                """
                buildah manifest create m:1
                buildah manifest add --variant v2 m:1 containers-storage:localhost/t:1
                buildah manifest push --tls-verify=false --all m:1 "docker://$IMAGE"
                """),
        BUILDAH_SQUASHED(
                GZIP, "c=$(buildah from localhost/t:1)\nbuildah commit --squash $c q:1\npush q:1"),
        DOCKER_CLASSIC(DOCKER, "export DOCKER_BUILDKIT=0\ndocker_build"),
        DOCKER_BUILDKIT(
                DOCKER,
                "export DOCKER_BUILDKIT=1\ndocker_build --build-arg BUILDKIT_INLINE_CACHE=1"),
        PODMAN_ZSTD_CHUNKED(
                ZSTD,
                """
                podman push --tls-verify=false --format oci --compression-format zstd:chunked \\
                    t:1 "docker://$IMAGE"
                """),
        PODMAN_COMMIT(
                GZIP,
                "podman commit c k:1\npodman push --tls-verify=false k:1 \"docker://$IMAGE\""),
        PODMAN_SAVE(DOCKER, "podman save -o s.tar t:1\ncopy docker-archive:s.tar"),
        PODMAN_SAVE_OCI(
                GZIP, "podman save --format oci-archive -o o.tar t:1\ncopy oci-archive:o.tar"),
        TAR_GNU(GZIP, "tar -C tree -cS --format=gnu . | import 'sh /check nocapabilities'"),
        TAR_POSIX(
                GZIP,
                """
                tar -C tree -cS --format=posix --xattrs --xattrs-include='*' . | import 'sh /check'
                """),
        UMOCI(
                GZIP,
                """
                umoci init --layout u
                umoci new --image u:1
                umoci unpack --image u:1 b
                cp -a tree/. b/rootfs
                umoci repack --image u:1 b
                umoci config --image u:1 --config.user app --config.volume /data/here \\
                    --config.cmd /bin/sh --config.cmd /check
                copy oci:u:1
                """),
        /** All of a Debian, whose dpkg finds nothing changed. */
        MMDEBSTRAP(
                GZIP,
                """
                mmdebstrap --variant=essential "$(. /etc/os-release; echo $VERSION_CODENAME)" - |
                    podman import -c 'CMD dpkg --verify && echo fine' - d:1
                podman push --tls-verify=false d:1 "docker://$IMAGE"
                """);

        /** Something that its manifest must have. */
        private final String kind;

        private final String script;

        Way(String kind, String script) {
            this.kind = kind;
            this.script = script;
        }
    }

    @TempDir static Path folder = Path.of("");

    private static String shell(String image, String script) throws Exception {
        ProcessBuilder builder =
                new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", TOOLS + script)
                        .directory(folder.toFile());
        builder.environment().put("IMAGE", image);
        return Tool.run(builder);
    }

    private static void copy(String name) throws IOException {
        try (InputStream in = ImageToolsTest.class.getResourceAsStream("tools/" + name)) {
            Files.write(
                    folder.resolve("ctx").resolve(name), Objects.requireNonNull(in).readAllBytes());
        }
    }

    @BeforeAll
    static void build() throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "the tools want root");
        for (String tool : new String[] {"busybox", "buildah", "podman", "skopeo", "umoci"}) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
        Files.createDirectory(folder.resolve("ctx"));
        copy("Dockerfile");
        copy("check");
        shell("", BUILD);
    }

    @ParameterizedTest
    @EnumSource(Way.class)
    void image_runs(Way way) throws Exception {
        Prerequisites.require(
                !way.script.contains("docker_build") || Files.exists(Tool.find("dockerd")),
                "dockerd is not installed");
        // One each: a tool does not compress again what it knows a registry to have.
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String image = registry.host() + "/" + way.name().toLowerCase(Locale.ROOT);
            String said = shell(image, way.script);
            assertThat(shell("", "skopeo inspect --raw --tls-verify=false docker://" + image))
                    .contains(way.kind);
            try {
                Queztl.Result result = Queztl.run("run", image);
                assertThat(result.out()).as(said + result.err()).isEqualTo("fine\n");
                assertThat(result.status()).isZero();
            } finally {
                assertThat(Queztl.run("image", "rm", image).status()).isZero();
            }
        }
    }
}
