package io.queztl.e2e.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.linux.Broker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Changes {@code /etc/hosts} under a confined VM, which has an overlay on {@code /etc} and no
 * network outside. The same rule and reader serve {@code /etc/resolv.conf}.
 */
@Timeout(600)
class ReplacedHostFilesTest extends OwnFoldersFixture {
    private static final String ENTER =
            """
            set -e
            mount -t tmpfs layers "$0/layers"
            mkdir "$0/layers/upper" "$0/layers/work"
            mount -t overlay -o "lowerdir=/etc,upperdir=$0/layers/upper,workdir=$0/layers/work" etc /etc
            ln -sf "$0/first" /etc/hosts
            exec "$@"
            """;

    private Path hosts(Path file, int address) throws IOException {
        Path draft = file.resolveSibling("draft");
        Files.writeString(draft, "192.0.2.%d probe.example\n".formatted(address));
        return Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
    }

    private static void link(Path name, Path target) throws IOException {
        Path draft = Files.createSymbolicLink(name.resolveSibling("draft"), target);
        Files.move(draft, name, StandardCopyOption.ATOMIC_MOVE);
    }

    private String lookUp() throws Exception {
        return own.run("exec", "box", "nslookup", "-type=a", "probe.example").out();
    }

    private void awaitAddress(int address) throws Exception {
        String script =
                "until nslookup -type=a probe.example | grep -q 192.0.2.%d; do sleep 0.1; done";
        own.done("exec", "box", "timeout", "120", "sh", "-c", script.formatted(address));
    }

    /** The file is only read for a query, so the guest asks until the warning appears. */
    private void awaitWarning(String reason) {
        String warning = "cannot read the host's /etc/hosts: " + reason;
        await(warning)
                .until(() -> {
                    assertThat(lookUp()).contains("192.0.2.5");
                    return Files.readString(folder.resolve("queztl/vms/names/box/log"))
                            .contains(warning);
                });
    }

    @Test
    void runningVm_followsEachKindOfReplacement_butNoLinkThatItCouldHaveMade() throws Exception {
        assumeTrue(
                Broker.landlockAbi() >= Broker.LEAST_ABI, "this kernel cannot confine a process");
        assumeTrue(
                Tool.result(new ProcessBuilder("unshare", "-mn", "true")).status() == 0,
                "only root may mount");
        Files.createDirectory(folder.resolve("layers"));
        Path share = Files.createDirectory(folder.resolve("share"));
        Path first = hosts(folder.resolve("first"), 1);
        own.done("run", "--share=" + share + ":x:rw", "--exec", "true"); // fetches the kernel
        List<String> launcher =
                new ArrayList<>(List.of("unshare", "-mn", "sh", "-c", ENTER, folder.toString()));
        launcher.addAll(Queztl.command());
        new OwnFolders(folder, launcher)
                .done(
                        "run",
                        "-d",
                        "--name=box",
                        "--net=user",
                        "--share=" + share + ":x:rw",
                        "--exec",
                        "sleep 600");
        assertThat(own.done("inspect", "box")).contains("\"confinement\" : \"on");
        Path name = Path.of("/proc/%d/root/etc/hosts".formatted(own.pid("box")));
        awaitAddress(1);

        hosts(first, 2);
        awaitAddress(2);

        Files.createSymbolicLink(folder.resolve("alias"), Path.of("layers/.."));
        hosts(folder.resolve("second"), 3);
        link(name, Path.of(".." + folder, "alias/./second"));
        awaitAddress(3);

        hosts(name, 5);
        awaitAddress(5);

        link(name, folder.resolve("later"));
        awaitWarning("no such file");
        hosts(folder.resolve("later"), 6);
        awaitAddress(6);

        hosts(name, 5);
        awaitAddress(5);
        link(share.resolve("hosts"), hosts(folder.resolve("private"), 7));
        link(name, share.resolve("hosts"));
        awaitWarning("permission denied");
    }
}
