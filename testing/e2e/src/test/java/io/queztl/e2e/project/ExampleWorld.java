package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShellText;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedCache;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.images.archive.CpioWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What the examples of the documentation find: a folder with the files that they name, a home with
 * a key, and a cache in which the images that they name have been pulled. Those are small ones of
 * the same names.
 */
public final class ExampleWorld {
    private final Path folder;
    private final Map<String, String> environment = new HashMap<>();
    private boolean made;

    /**
     * @param folder empty
     */
    ExampleWorld(Path folder) {
        this.folder = folder;
    }

    /** Types a line in it. */
    ExampleTerminal type(String line) throws IOException, InterruptedException {
        if (!made) {
            make();
            made = true;
        }
        if (line.contains("cloud")) {
            cloudImages();
        }
        return new ExampleTerminal(line, folder, environment);
    }

    private Path program(String name, String text) throws IOException {
        Path program = folder.resolve("bin").resolve(name);
        Files.writeString(program, text);
        assertThat(program.toFile().setExecutable(true)).isTrue();
        return program;
    }

    private void make() throws IOException, InterruptedException {
        for (String name : List.of("bin", "home/.ssh", "run", "cache/queztl")) {
            Files.createDirectories(folder.resolve(name));
        }
        String line = "#!/bin/sh\nexec %s \"$@\"\n".formatted(ShellText.quoted(Queztl.command()));
        Files.createSymbolicLink(folder.resolve("queztl"), program("queztl", line));
        Path key = folder.resolve("home/.ssh/id_ed25519");
        Tool.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key.toString());
        // ssh looks into the account's home, whatever HOME says.
        program(
                "ssh",
                """
                #!/bin/sh
                exec /usr/bin/ssh -i '%s' -o IdentitiesOnly=yes -o StrictHostKeyChecking=no \\
                    -o UserKnownHostsFile=/dev/null -o ConnectionAttempts=300 "$@"
                """
                        .formatted(key));
        String java = Path.of(System.getProperty("java.home"), "bin").toString();
        environment.put("PATH", folder.resolve("bin") + ":" + java + ":" + System.getenv("PATH"));
        environment.put("HOME", folder.resolve("home").toString());
        environment.put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        environment.put("XDG_RUNTIME_DIR", folder.resolve("run").toString());
        environment.put("TERM", "linux");
        CacheFolder cache = CacheFolder.of(new Home(System.getenv()));
        StockGuest guest = StockGuest.obtain(cache, line2 -> {});
        Files.copy(guest.kernel(), folder.resolve("vmlinuz"));
        initrd(guest.busybox(), folder.resolve("initrd.img"));
        SharedCache.folder("debian", folder.resolve("cache"));
        SharedCache.folder("debian-12", folder.resolve("cache"));
        SharedCache.warmStarts(folder.resolve("cache"));
        ExampleImages.pull(folder.resolve("cache"), guest.busybox(), environment);
    }

    /** One of somebody's own making, whose init says a word. */
    private static void initrd(Path busybox, Path target) throws IOException {
        try (CpioWriter archive = new CpioWriter(Files.newOutputStream(target))) {
            archive.file("busybox", 0755, Files.readAllBytes(busybox));
            archive.file(
                    "init",
                    0755,
                    "#!/busybox sh\necho booted by hand\nexec /busybox poweroff -f\n"
                            .getBytes(StandardCharsets.UTF_8));
        }
    }

    private void cloudImages() throws IOException, InterruptedException {
        Path cloud = folder.resolve("cloud.qcow2");
        if (Files.exists(cloud)) {
            return;
        }
        Path image = Path.of(SuiteGuest.build("cloud-image").value("image"));
        Files.copy(image, cloud);
        Files.copy(image, folder.resolve("debian-12-genericcloud-amd64.qcow2"));
        Files.write(
                folder.resolve("user-data.yaml"),
                List.of(
                        "#cloud-config",
                        "runcmd:",
                        "  - [sh, -c, 'echo cloud-init ran >/dev/console']"),
                StandardCharsets.UTF_8);
    }
}
