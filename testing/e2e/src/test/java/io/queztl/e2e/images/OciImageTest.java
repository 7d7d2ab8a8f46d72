package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.airlift.compress.v3.zstd.ZstdOutputStream;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.guests.stock.StockGuest;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ServerSocket;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** From a registry of Debian's package {@code docker-registry} to a command in a guest. */
@Timeout(600)
class OciImageTest {
    @TempDir Path folder = Path.of("");
    private LocalRegistry registry;
    private String host = "";
    private final HttpClient client = HttpClient.newHttpClient();

    @BeforeEach
    void start() throws Exception {
        registry = LocalRegistry.start(folder);
        host = registry.host();
    }

    @AfterEach
    void stop() throws Exception {
        if (registry != null) {
            registry.close();
        }
    }

    private HttpResponse<String> request(String method, String uri, String type, byte[] body)
            throws IOException, InterruptedException {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(uri))
                        .method(method, HttpRequest.BodyPublishers.ofByteArray(body));
        if (!type.isEmpty()) {
            request.header("Content-Type", type);
        }
        return client.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    private static String digest(byte[] bytes) throws Exception {
        MessageDigest sum = MessageDigest.getInstance("SHA-256");
        return "sha256:" + HexFormat.of().formatHex(sum.digest(bytes));
    }

    private String push(byte[] blob) throws Exception {
        String uploads = "http://" + host + "/v2/team/app/blobs/uploads/";
        String place =
                request("POST", uploads, "", new byte[0])
                        .headers()
                        .firstValue("Location")
                        .orElseThrow();
        String to = place + (place.contains("?") ? "&" : "?") + "digest=" + digest(blob);
        assertThat(request("PUT", to, "application/octet-stream", blob).statusCode())
                .isEqualTo(201);
        return digest(blob);
    }

    private static void put(
            TarArchiveOutputStream tar, String name, byte type, int mode, int id, byte[] content)
            throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name, type, true);
        boolean link = type == TarConstants.LF_LINK || type == TarConstants.LF_SYMLINK;
        if (link) {
            entry.setLinkName(new String(content, StandardCharsets.UTF_8));
        }
        entry.setSize(link ? 0 : content.length);
        entry.setMode(mode);
        entry.setIds(id, id + 1);
        tar.putArchiveEntry(entry);
        if (!link) {
            tar.write(content);
        }
        tar.closeArchiveEntry();
    }

    private static byte[] text(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static byte[] base() throws IOException {
        Path busybox =
                StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), System.err::println)
                        .busybox();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
            put(tar, "bin/busybox", (byte) '0', 0755, 0, Files.readAllBytes(busybox));
            for (String name : List.of("sh", "ls", "cat", "id", "stat", "touch", "env", "sleep")) {
                put(tar, "bin/" + name, TarConstants.LF_LINK, 0755, 0, text("bin/busybox"));
            }
            String users = "root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n";
            put(tar, "etc/passwd", (byte) '0', 0644, 0, text(users));
            put(tar, "etc/group", (byte) '0', 0644, 0, text("app:x:1000:\nextra:x:77:app\n"));
            put(tar, "etc/hosts", (byte) '0', 0644, 0, text("# localhost queztl\n1.2.3.4 other"));
            put(tar, "home/app/", TarConstants.LF_DIR, 0700, 1000, new byte[0]);
            String init =
                    "#!/bin/sh\necho I am $$; cat /run/made\ncat /mnt/src/*\nexec /bin/busybox"
                            + " poweroff -f\n";
            put(tar, "sbin/init", (byte) '0', 0755, 0, text(init));
            put(tar, "run/made", (byte) '0', 0644, 0, text("of the image\n"));
            put(tar, "gone", (byte) '0', 0644, 0, text("x"));
            put(tar, "dir/old", (byte) '0', 0600, 5, text("a"));
        }
        return bytes.toByteArray();
    }

    private static byte[] upper() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
            put(tar, ".wh.gone", (byte) '0', 0644, 0, new byte[0]);
            put(tar, "dir/.wh..wh..opq", (byte) '0', 0644, 0, new byte[0]);
            put(tar, "dir/new", (byte) '0', 04755, 7, text("bb"));
            put(tar, "dir/also", TarConstants.LF_LINK, 0, 0, text("dir/new"));
            put(tar, "link", TarConstants.LF_SYMLINK, 0777, 0, text("dir/new"));
        }
        return bytes.toByteArray();
    }

    private void publish() throws Exception {
        StringBuilder layers = new StringBuilder();
        StringBuilder sums = new StringBuilder();
        for (byte[] layer : List.of(base(), upper())) {
            ByteArrayOutputStream packed = new ByteArrayOutputStream();
            boolean first = sums.isEmpty();
            try (OutputStream out =
                    first ? new GZIPOutputStream(packed) : new ZstdOutputStream(packed)) {
                out.write(layer);
            }
            String comma = first ? "" : ",";
            sums.append("%s\"%s\"".formatted(comma, digest(layer)));
            layers.append(
                    """
                    %s{"mediaType":"application/vnd.oci.image.layer.v1.tar+%s",
                    "size":%d,"digest":"%s"}\
                    """
                            .formatted(
                                    comma,
                                    first ? "gzip" : "zstd",
                                    packed.size(),
                                    push(packed.toByteArray())));
        }
        byte[] config =
                text(
                        """
                        {"os":"linux","architecture":"amd64","config":{"User":"app",
                        "Env":["PATH=/bin","QUOTE=it's \\"so\\""],"WorkingDir":"/home/app",
                        "Volumes":{"/data":{}},"ExposedPorts":{"80/tcp":{}},
                        "Cmd":["sh","-c","id; echo $QUOTE; ls -a /; exit 3"]},
                        "rootfs":{"type":"layers","diff_ids":[%s]}}\
                        """
                                .formatted(sums));
        String type = "application/vnd.oci.image.manifest.v1+json";
        byte[] manifest =
                text(
                        """
                        {"schemaVersion":2,"mediaType":"%s","config":{"size":%d,"digest":"%s",
                        "mediaType":"application/vnd.oci.image.config.v1+json"},"layers":[%s]}\
                        """
                                .formatted(type, config.length, push(config), layers));
        String to = "http://" + host + "/v2/team/app/manifests/1";
        assertThat(request("PUT", to, type, manifest).statusCode()).isEqualTo(201);
    }

    @Test
    @Journey("OCI images")
    void image_runsAsDockerWouldRunIt() throws Exception {
        publish();
        String name = host + "/team/app:1";
        try {
            Queztl.Result result = Queztl.run("run", name);
            assertThat(result.out())
                    .startsWith(
                            "uid=1000(app) gid=1000(app) groups=77(extra),1000(app)\nit's \"so\"\n")
                    .contains("dir", "link")
                    .doesNotContain("gone", ".queztl");
            assertThat(result.status()).as(result.err()).isEqualTo(3);

            String look =
                    "stat -c '%a %u:%g %h %n' /dir/* /home/app; cat /link; touch x && ls; exit 9";
            result = Queztl.run("run", name, "--", "sh", "-c", look);
            assertThat(result.out())
                    .isEqualTo(
                            """
                            4755 7:8 2 /dir/also
                            4755 7:8 2 /dir/new
                            700 1000:1001 2 /home/app
                            bb\
                            """
                                    + "x\n");
            assertThat(result.status()).isEqualTo(9);
            assertThat(result.err()).isEmpty();

            // What one run has written the next does not see; what was typed arrives, and its end.
            result =
                    Queztl.run(
                            new ByteArrayInputStream(text("typed\nno newline")),
                            "run",
                            "-i",
                            name,
                            "--",
                            "sh",
                            "-c",
                            "ls; cat");
            assertThat(result).isEqualTo(new Queztl.Result(0, "typed\nno newline", ""));
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** A guest that has booted once logs the same, with its times; no two boots do. */
    @Test
    @LongTest
    void guest_beginsWhereAnEarlierOneHadBooted_withRandomNumbersOfItsOwn() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String look =
                "b=/bin/busybox; $b dmesg | $b head -n 100 | $b md5sum; $b head -c 16 /dev/urandom"
                        + " | $b md5sum";
        try {
            List<List<String>> seen = new ArrayList<>();
            for (String option : List.of("--quiet", "--quiet", "--cold")) {
                Queztl.Result result = Queztl.run("run", option, "-u", "0", "--exec", look, name);
                assertThat(result.status()).as(result.err()).isZero();
                seen.add(result.out().lines().toList());
            }
            assertThat(seen.get(1).getFirst()).isEqualTo(seen.getFirst().getFirst());
            assertThat(seen.get(2).getFirst()).isNotEqualTo(seen.getFirst().getFirst());
            assertThat(seen.stream().map(List::getLast)).doesNotHaveDuplicates();
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** The same, where the guest then boots by itself, and hears again what it is for. */
    @Test
    @LongTest
    void guestThatReboots_startsAgain_alsoWhereItHadNotBooted() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String twice =
                "b=/bin/busybox; $b dmesg | $b head -n 100 | $b md5sum;"
                        + " [ ! -e /again ] || exit 7; touch /again; $b sync; $b reboot -f; sleep"
                        + " 100";
        try {
            List<List<String>> seen = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                Queztl.Result result =
                        Queztl.run(
                                "run",
                                "--on-reboot=restart",
                                "-u",
                                "0",
                                "--privileged",
                                "--exec",
                                twice,
                                name);
                assertThat(result.status()).as(result.toString()).isEqualTo(7);
                seen.add(result.out().lines().toList());
            }
            assertThat(seen.get(0)).hasSize(2).doesNotHaveDuplicates();
            assertThat(seen.get(1)).hasSize(2).startsWith(seen.get(0).getFirst());
            assertThat(seen.get(1).getLast()).isNotIn(seen.get(0));
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** The command cannot tell, but for the numbers of processes and the memory that is left. */
    @Test
    void vmOfAPool_isWhatARunWouldMake() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String look =
                """
                b=/bin/busybox; echo "$QUOTE $A"; id; pwd; $b env | $b sort; $b hostname
                $b cat /etc/hosts /proc/cmdline /proc/mounts; $b ls -l /proc/self/fd | $b wc -l
                $b ip addr show eth0 | $b grep 'inet '; ulimit -a; $b tty; cat
                echo changed >/src/file; exit 7
                """;
        Path shared = Files.createDirectory(folder.resolve("shared"));
        String volume = "--volume=" + shared + ":/src";
        String[] line = {
            "run",
            "-i",
            "-e=A=b",
            volume,
            "-w=/new/folder",
            "--hostname=box",
            "--tmpfs=/scratch",
            "--network=lab",
            "-p=127.0.0.1:%d:80".formatted(Ports.reserve()),
            name,
            "sh",
            "-c",
            look
        };
        OwnFolders own = new OwnFolders(folder);
        own.done("network", "create", "lab");
        try {
            own.done("pool", volume, name);
            Path waiting = waiting();
            sayNonsense(waiting);
            Queztl.Result pooled = own.run(line);
            assertThat(waiting).doesNotExist();
            assertThat(shared.resolve("file")).hasContent("changed");
            staysInTheBackground(own, volume, name);
            own.done("pool", "rm", name);
            assertThat(own.done("pool", "ls", "--json")).isEqualTo("[]\n");
            assertThat(pooled).isEqualTo(own.run(line));
            assertThat(pooled.status()).as(pooled.toString()).isEqualTo(7);
        } finally {
            own.run("pool", "rm", name);
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** A VM goes on waiting for somebody who says what he wants. */
    private static void sayNonsense(Path socket) throws IOException {
        for (int length : new int[] {2, 100, -1}) {
            try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
                channel.write(
                        ByteBuffer.allocate(6).order(ByteOrder.nativeOrder()).putInt(0, length));
            }
        }
    }

    /** The one that has come in the place of the first. */
    private void staysInTheBackground(OwnFolders own, String volume, String name) throws Exception {
        own.done("pool", volume, name);
        Path waiting = waiting();
        String[] line = {
            "run", "-d", "--name=stays", volume, name, "sh", "-c", "echo up; exec sleep 1000"
        };
        assertThat(own.done(line)).isEqualTo("stays\n");
        assertThat(waiting).doesNotExist();
        own.done("exec", "stays", "touch", "/there");
        own.done("stop", "stays");
        assertThat(own.done("logs", "stays")).isEqualTo("up\n");
        if (Seeds.all()) {
            own.done("start", "stays");
            own.done("exec", "stays", "ls", "/there");
            own.done("stop", "stays");
            failsOnce(own, volume, name);
        }
        own.done("rm", "stays");
    }

    private void failsOnce(OwnFolders own, String volume, String name) throws Exception {
        try (ServerSocket taken = new ServerSocket(0)) {
            own.done("pool", volume, name);
            String port = "-p=%d:80".formatted(taken.getLocalPort());
            own.refused(4, "port", "run", "-d", port, volume, name, "true");
        }
        own.done("pool", volume, name);
        Path waiting = waiting();
        assertThat(own.done("run", "-d", "--rm", "--name=goes", volume, name, "sleep", "1000"))
                .isEqualTo("goes\n");
        assertThat(waiting).doesNotExist();
        own.done("stop", "goes");
    }

    /** The socket of the VM that waits. */
    private Path waiting() throws IOException {
        try (var files = Files.walk(folder.resolve("queztl/pools"))) {
            return files.filter(file -> file.toString().endsWith(".sock")).findAny().orElseThrow();
        }
    }

    /** Images have no names of their guest in /etc/hosts, as Docker puts a file there itself. */
    @Test
    @LongTest
    void ordinaryUser_findsTheGuestsNames_mayPingAndListenOnAnyPort() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String look =
                """
                b=/bin/busybox
                for name in localhost $($b hostname); do $b nc $name 1; done
                $b timeout 1 $b nc -l -p 80 || echo $?
                cat /proc/sys/net/ipv4/ping_group_range
                $b grep -c '1.2.3.4 other$' /etc/hosts
                """;
        try {
            Queztl.Result result = Queztl.run("run", "--exec", look, name);
            assertThat(result.out()).as(result.err()).isEqualTo("143\n0\t2147483647\n1\n");
            String refused = "nc: can't connect to remote host (127.0.0.1): Connection refused\n";
            assertThat(result.err())
                    .endsWith(refused + refused.replace("127.0.0.1", "10.0.2.15") + "Terminated\n");
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    @Test
    void keptDisk_hasWhatTheRunBeforeWrote_initBootsAllOfTheImage() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String kept = "oci-test-" + ProcessHandle.current().pid();
        String data = System.getenv("XDG_DATA_HOME");
        Path disk =
                (data == null ? Path.of(System.getenv("HOME"), ".local/share") : Path.of(data))
                        .resolve("queztl/disks/" + kept + ".qcow2");
        try {
            Queztl.Result result =
                    Queztl.run("run", "--persist", kept, "--exec", "echo written >mine", name);
            assertThat(result.status()).as(result.err()).isZero();
            // The disk depends on nothing any more.
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
            assertThat(Queztl.run("image", "check", disk.toString(), "--format", "qcow2").status())
                    .isZero();
            result = Queztl.run("run", "--persist", kept, "--exec", "cat mine", name);
            assertThat(result.out()).isEqualTo("written\n");

            result = Queztl.run("run", "--init", name);
            assertThat(result.out()).contains("I am 1", "of the image");
            assertThat(result.status()).as(result.err()).isZero();

            String remove = "/bin/busybox rm /sbin/init";
            result = Queztl.run("run", "-u", "0", "--persist", kept, "--exec", remove, name);
            assertThat(result.status()).as(result.err()).isZero();
            result = Queztl.run("run", "--persist", kept, "--init", name);
            assertThat(result.err()).contains("has no /sbin/init");
            assertThat(result.status()).isEqualTo(9);
        } finally {
            Files.deleteIfExists(disk);
            Queztl.Result removed = Queztl.run("image", "rm", name);
            assertThat(removed.status()).isIn(0, 9);
        }
    }

    @Test
    @Tag("drivers")
    void sharedFolders_areInTheImage_withItsCommandAndWithItsInit() throws Exception {
        publish();
        String name = host + "/team/app:1";
        Path source = Files.createDirectory(folder.resolve("it's a source"));
        Files.writeString(source.resolve("file"), "of the host\n");
        try {
            String[] share = {"run", "--share", source + ":src"};
            Queztl.Result result =
                    Queztl.run(share[0], share[1], share[2], "--exec", "cat /mnt/src/file", name);
            assertThat(result.out()).as(result.err()).isEqualTo("of the host\n");
            assertThat(result.status()).isZero();

            result = Queztl.run(share[0], share[1], share[2], "--init", name);
            assertThat(result.out()).contains("I am 1", "of the image", "of the host");
            assertThat(result.status()).as(result.err()).isZero();
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** The agent runs programs beside the image's command, as root, where that runs. */
    @Test
    void agent_runsCommandsInTheImage_shutdownEndsItsCommand() throws Exception {
        publish();
        String image = host + "/team/app:1";
        String name = "oci-agent-" + ProcessHandle.current().pid();
        String[] line = {"run", "--agent", "--name", name, image, "--", "sleep", "1000"};
        try {
            CompletableFuture<Queztl.Result> vm =
                    CompletableFuture.supplyAsync(
                            () -> Queztl.run(line),
                            // The common pool is what answers of the registry need.
                            task -> Thread.ofPlatform().start(task));
            String look =
                    "id -u; pwd; echo \"$QUOTE\"; ps | grep -v agent | grep -c '[s]leep 1000'";
            Queztl.Result result;
            do {
                assertThat(vm).isNotDone();
                Thread.sleep(200);
                result = Queztl.run("exec", name, "sh", "-c", look);
            } while (result.status() == 11 || result.status() == 12);
            assertThat(result)
                    .isEqualTo(new Queztl.Result(0, "0\n/home/app\nit's \"so\"\n1\n", ""));
            Path back = folder.resolve("back");
            result = Queztl.run("cp", name + ":/etc/group", back.toString());
            assertThat(result.status()).as(result.err()).isZero();
            assertThat(back).hasContent("app:x:1000:\nextra:x:77:app");
            assertThat(Queztl.run("shutdown", name)).isEqualTo(new Queztl.Result(0, "", ""));
            assertThat(vm.get(600, TimeUnit.SECONDS).status()).isEqualTo(143);
        } finally {
            Queztl.run("stop", "--force", name);
            assertThat(Queztl.run("image", "rm", image).status()).isZero();
        }
    }

    @Test
    void surroundings_areAsDockerSetsThemUp() throws Exception {
        publish();
        String name = host + "/team/app:1";
        String look =
                """
                touch /no 2>&1; touch /data/yes /tmp/yes && ls /data /tmp
                cat /proc/sys/net/core/somaxconn; busybox tail -n 1 /etc/hosts
                busybox df -m /tmp /dev/shm | busybox awk '{print $2}'
                """;
        try {
            String options =
                    "run -P -u root --read-only --tmpfs /tmp:size=9m --shm-size 7m"
                            + " --sysctl net.core.somaxconn=123 --add-host db:10.9.9.9 ";
            List<String> line = new ArrayList<>(List.of((options + name).split(" ")));
            line.addAll(List.of("sh", "-c", look));
            Queztl.Result result = Queztl.run(line.toArray(String[]::new));
            assertThat(result.out())
                    .isEqualTo(
                            """
                            touch: /no: Read-only file system
                            /data:
                            yes

                            /tmp:
                            yes
                            123
                            10.9.9.9\tdb
                            1M-blocks
                            9
                            7
                            """);
            assertThat(result.err())
                    .matches("(?s).*queztl: port 80 of the guest is 127.0.0.1:[0-9]+\\.\n");
            result = Queztl.run("run", "--sysctl", "no.such=1", name, "true");
            assertThat(result.status()).isEqualTo(126);
            assertThat(result.err()).contains("refuses --sysctl no.such=1");
        } finally {
            assertThat(Queztl.run("image", "rm", name).status()).isZero();
        }
    }

    /** As {@code docker run -d}, {@code logs}, {@code exec} and {@code stop}. */
    @Test
    @LongTest
    void background_hasNameOutputAndCommands() throws Exception {
        publish();
        String image = host + "/team/app:1";
        String name = "oci-background-" + ProcessHandle.current().pid();
        try {
            List<String> line =
                    Queztl.command(
                            "run", "-dit", "--name", name, image, "sh", "-c", "echo up; exec sh");
            Process process = new ProcessBuilder(line).start();
            assertThat(process.inputReader().readAllLines()).containsExactly(name);
            assertThat(process.waitFor()).isZero();
            assertThat(Queztl.run("ps", "-q").out().lines()).contains(name);
            assertThat(Queztl.run("exec", "-u", "app", name, "id", "-u").out()).isEqualTo("1000\n");
            // Then comes the shell's prompt.
            while (!Queztl.run("logs", name).out().matches("(?s).*up\r\n.+")) {
                Thread.sleep(200);
            }
            assertThat(Queztl.run("logs", "--tail", "1", name).out()).doesNotContain("up");
            assertThat(Queztl.run("exec", name, "touch", "/kept").status()).isZero();
            assertThat(Queztl.run("stop", "-t", "60", name).status()).isZero();
            // What a VM has said can be read after its end.
            assertThat(Queztl.run("logs", "-f", name).out()).contains("up\r\n");

            // It goes on with its disk, also when the image is no longer here.
            assertThat(Queztl.run("rmi", image).status()).isZero();
            assertThat(Queztl.run("ps", "-aq").out().lines()).contains(name);
            process = new ProcessBuilder(Queztl.command("start", name)).start();
            assertThat(process.inputReader().readAllLines()).containsExactly(name);
            assertThat(Queztl.run("exec", name, "ls", "/kept").out()).isEqualTo("/kept\n");
            assertThat(Queztl.run("rm", name).status()).isEqualTo(12);
            assertThat(Queztl.run("rm", "-f", name).status()).isZero();
            assertThat(Queztl.run("ps", "-aq").out().lines()).doesNotContain(name);

            line = Queztl.command("run", "-d", "--name", name, "--pull", "never", host + "/no:1");
            process = new ProcessBuilder(line).redirectErrorStream(true).start();
            assertThat(process.inputReader().readAllLines())
                    .singleElement()
                    .asString()
                    .contains("it is not stored locally");
            assertThat(process.waitFor()).isEqualTo(9);
        } finally {
            Queztl.run("rm", "-f", name);
            Queztl.run("rmi", image);
        }
    }

    @Test
    @LongTest
    void fullDisk_isNamed() throws Exception {
        assumeTrue(
                new ProcessBuilder("unshare", "-m", "true").start().waitFor() == 0,
                "no namespace of mounts can be made");
        publish();
        Path small = Files.createDirectory(folder.resolve("small"));
        String mounted = "mount -t tmpfs -o size=30m none \"$0\" && exec \"$@\"";
        List<String> line =
                new ArrayList<>(List.of("unshare", "-m", "sh", "-c", mounted, small.toString()));
        line.addAll(Queztl.command("image", "pull", host + "/team/app:1"));
        ProcessBuilder builder = new ProcessBuilder(line).redirectErrorStream(true);
        builder.environment().put("XDG_CACHE_HOME", small.toString());
        Process process = builder.start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(said).contains(": the host's disk is full: " + small, "has 30 MiB free");
        assertThat(process.waitFor()).isEqualTo(9);
    }

    @Test
    @LongTest
    void missingProgram_is127() throws Exception {
        publish();
        String name = host + "/team/app:1";
        Queztl.Result pulled = Queztl.run("image", "pull", name);
        assertThat(pulled.out()).startsWith(name + " sha256:");
        assertThat(Queztl.run("image", "ls").out()).contains(name);
        assertThat(Queztl.run("image", "ls", "--json").out()).contains("\"name\":\"" + name + "\"");
        Queztl.Result result = Queztl.run("run", name, "nothing");
        assertThat(result.status()).isEqualTo(127);
        assertThat(result.err()).contains("no program 'nothing'");
        assertThat(Queztl.run("image", "rm", name).status()).isZero();
        assertThat(Queztl.run("image", "rm", name).status()).isEqualTo(9);
    }
}
