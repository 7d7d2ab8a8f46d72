package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.airlift.compress.v3.zstd.ZstdOutputStream;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedImage;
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
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** From a registry of Debian's package {@code docker-registry} to a command in a guest. */
@Timeout(600)
class OciImageTest extends OwnFoldersFixture {
    private static final HttpClient CLIENT = HttpClient.newHttpClient();
    private static final Set<String> PUBLISHED = new HashSet<>();
    private static @Nullable LocalRegistry registry;
    private static String host = "";

    @BeforeAll
    static void startRegistry(@TempDir Path storage) throws Exception {
        registry = LocalRegistry.start(storage);
        host = registry.host();
    }

    @AfterAll
    static void stopRegistry() {
        if (registry != null) {
            registry.close();
        }
        PUBLISHED.forEach(name -> SharedImage.store().remove(ImageReference.parse(name)));
    }

    private HttpResponse<String> request(String method, String uri, String type, byte[] body)
            throws IOException, InterruptedException {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(uri))
                        .method(method, HttpRequest.BodyPublishers.ofByteArray(body));
        if (!type.isEmpty()) {
            request.header("Content-Type", type);
        }
        return CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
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

    /** Returns the image whose disk and cached guests the tests share. */
    private String shared() throws Exception {
        return publish("shared");
    }

    /** Returns an image that only differs by its tag, which is also in a label. */
    private String publish(String tag) throws Exception {
        String name = host + "/team/app:" + tag;
        if (!PUBLISHED.add(name)) {
            return name;
        }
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
                        "Volumes":{"/data":{}},"ExposedPorts":{"80/tcp":{}},"Labels":{"tag":"%s"},
                        "Cmd":["sh","-c","id; echo $QUOTE; ls -a /; exit 3"]},
                        "rootfs":{"type":"layers","diff_ids":[%s]}}\
                        """
                                .formatted(tag, sums));
        String type = "application/vnd.oci.image.manifest.v1+json";
        byte[] manifest =
                text(
                        """
                        {"schemaVersion":2,"mediaType":"%s","config":{"size":%d,"digest":"%s",
                        "mediaType":"application/vnd.oci.image.config.v1+json"},"layers":[%s]}\
                        """
                                .formatted(type, config.length, push(config), layers));
        String to = "http://" + host + "/v2/team/app/manifests/" + tag;
        assertThat(request("PUT", to, type, manifest).statusCode()).isEqualTo(201);
        return name;
    }

    @Test
    @Journey("OCI images")
    void image_runsAsDockerWouldRunIt() throws Exception {
        String name = publish("first");

        Queztl.Result result = Queztl.run("run", name);
        assertThat(result.out())
                .startsWith("uid=1000(app) gid=1000(app) groups=77(extra),1000(app)\nit's \"so\"\n")
                .contains("dir", "link")
                .doesNotContain("gone", ".queztl");
        assertThat(result.status()).as(result.err()).isEqualTo(3);

        String look = "stat -c '%a %u:%g %h %n' /dir/* /home/app; cat /link; touch x && ls; exit 9";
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
        assertThat(Queztl.run("image", "rm", name).status()).isZero();
    }

    /** A guest that has booted once logs the same, with its times; no two boots do. */
    @Test
    @LongTest
    void guest_beginsWhereAnEarlierOneHadBooted_withRandomNumbersOfItsOwn() throws Exception {
        String name = shared();
        String look =
                "b=/bin/busybox; $b dmesg | $b head -n 100 | $b md5sum; $b head -c 16 /dev/urandom"
                        + " | $b md5sum";

        List<List<String>> seen = new ArrayList<>();
        for (String option : List.of("--quiet", "--quiet", "--cold")) {
            Queztl.Result result = own.run("run", option, "-u", "0", "--exec", look, name);
            assertThat(result.status()).as(result.err()).isZero();
            seen.add(result.out().lines().toList());
        }
        assertThat(seen.get(1).getFirst()).isEqualTo(seen.getFirst().getFirst());
        assertThat(seen.get(2).getFirst()).isNotEqualTo(seen.getFirst().getFirst());
        assertThat(seen.stream().map(List::getLast)).doesNotHaveDuplicates();
    }

    /** The same, where the guest then boots by itself, and hears again what it is for. */
    @Test
    @LongTest
    void guestThatReboots_startsAgain_alsoWhereItHadNotBooted() throws Exception {
        String name = shared();
        String twice =
                "b=/bin/busybox; $b dmesg | $b head -n 100 | $b md5sum;"
                        + " [ ! -e /again ] || exit 7; touch /again; $b sync; $b reboot -f; sleep"
                        + " 100";

        List<List<String>> seen = new ArrayList<>();
        for (int i = 0; i < 2; i++) {
            Queztl.Result result =
                    own.run(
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
    }

    /** The command cannot tell, but for the numbers of processes and the memory that is left. */
    @Test
    @LongTest
    void vmOfAPool_isWhatARunWouldMake() throws Exception {
        String name = shared();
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

        own.done("network", "create", "lab");
        try {
            own.done("pool", volume, name);
            Path waiting = waiting();
            sayNonsense(waiting);
            Queztl.Result pooled = own.run(line);
            assertThat(waiting).doesNotExist();
            assertThat(shared.resolve("file")).hasContent("changed");
            staysInTheBackground(volume, name);
            own.done("pool", "rm", name);
            assertThat(own.done("pool", "ls", "--json")).isEqualTo("[]\n");
            assertThat(pooled).isEqualTo(own.run(line));
            assertThat(pooled.status()).as(pooled.toString()).isEqualTo(7);
        } finally {
            own.run("pool", "rm", name);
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
    private void staysInTheBackground(String volume, String name) throws Exception {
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
            failsOnce(volume, name);
        }
        own.done("rm", "stays");
    }

    private void failsOnce(String volume, String name) throws Exception {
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
        String name = shared();
        String look =
                """
                b=/bin/busybox
                for name in localhost $($b hostname); do $b nc $name 1; done
                $b timeout 1 $b nc -l -p 80 || echo $?
                cat /proc/sys/net/ipv4/ping_group_range
                $b grep -c '1.2.3.4 other$' /etc/hosts
                """;

        Queztl.Result result = own.run("run", "--exec", look, name);
        assertThat(result.out()).as(result.err()).isEqualTo("143\n0\t2147483647\n1\n");
        String refused = "nc: can't connect to remote host (127.0.0.1): Connection refused\n";
        assertThat(result.err())
                .endsWith(refused + refused.replace("127.0.0.1", "10.0.2.15") + "Terminated\n");
    }

    @Test
    void keptDisk_hasWhatTheRunBeforeWrote_initBootsAllOfTheImage() throws Exception {
        String name = publish("kept");
        String kept = "mine";
        Path disk = folder.resolve("queztl/disks/" + kept + ".qcow2");
        Queztl.Result result =
                own.run("run", "--persist", kept, "--exec", "echo written >mine", name);
        assertThat(result.status()).as(result.err()).isZero();
        // The disk depends on nothing any more.
        assertThat(own.run("image", "rm", name).status()).isZero();
        assertThat(own.run("image", "check", disk.toString(), "--format", "qcow2").status())
                .isZero();
        result = own.run("run", "--persist", kept, "--exec", "cat mine", name);
        assertThat(result.out()).isEqualTo("written\n");

        result = own.run("run", "--init", name);
        assertThat(result.out()).contains("I am 1", "of the image");
        assertThat(result.status()).as(result.err()).isZero();

        String remove = "/bin/busybox rm /sbin/init";
        result = own.run("run", "-u", "0", "--persist", kept, "--exec", remove, name);
        assertThat(result.status()).as(result.err()).isZero();
        result = own.run("run", "--persist", kept, "--init", name);
        assertThat(result.err()).contains("has no /sbin/init");
        assertThat(result.status()).isEqualTo(9);
    }

    @Test
    @Tag("drivers")
    void sharedFolders_areInTheImage_withItsCommandAndWithItsInit() throws Exception {
        String name = shared();
        Path source = Files.createDirectory(folder.resolve("it's a source"));
        Files.writeString(source.resolve("file"), "of the host\n");

        String[] share = {"run", "--share", source + ":src"};
        Queztl.Result result =
                own.run(share[0], share[1], share[2], "--exec", "cat /mnt/src/file", name);
        assertThat(result.out()).as(result.err()).isEqualTo("of the host\n");
        assertThat(result.status()).isZero();

        result = own.run(share[0], share[1], share[2], "--init", name);
        assertThat(result.out()).contains("I am 1", "of the image", "of the host");
        assertThat(result.status()).as(result.err()).isZero();
    }

    /** The agent runs programs beside the image's command, as root, where that runs. */
    @Test
    void agent_runsCommandsInTheImage_shutdownEndsItsCommand() throws Exception {
        String image = shared();
        String name = "box";
        String[] line = {"run", "--agent", "--name", name, image, "--", "sleep", "1000"};
        FutureTask<Queztl.Result> vm = new FutureTask<>(() -> own.run(line));
        Thread.ofPlatform().start(vm);
        String look = "id -u; pwd; echo \"$QUOTE\"; ps | grep -v agent | grep -c '[s]leep 1000'";
        Queztl.Result result =
                await("the agent")
                        .failFast(() -> assertThat(vm).isNotDone())
                        .until(
                                () -> own.run("exec", name, "sh", "-c", look),
                                each -> each.status() != 11 && each.status() != 12);
        assertThat(result).isEqualTo(new Queztl.Result(0, "0\n/home/app\nit's \"so\"\n1\n", ""));
        Path back = folder.resolve("back");
        result = own.run("cp", name + ":/etc/group", back.toString());
        assertThat(result.status()).as(result.err()).isZero();
        assertThat(back).hasContent("app:x:1000:\nextra:x:77:app");
        assertThat(own.run("shutdown", name)).isEqualTo(new Queztl.Result(0, "", ""));
        assertThat(vm.get(600, TimeUnit.SECONDS).status()).isEqualTo(143);
    }

    @Test
    void surroundings_areAsDockerSetsThemUp() throws Exception {
        String name = shared();
        String look =
                """
                touch /no 2>&1; touch /data/yes /tmp/yes && ls /data /tmp
                cat /proc/sys/net/core/somaxconn; busybox tail -n 1 /etc/hosts
                busybox df -m /tmp /dev/shm | busybox awk '{print $2}'
                """;

        String options =
                "run -P -u root --read-only --tmpfs /tmp:size=9m --shm-size 7m"
                        + " --sysctl net.core.somaxconn=123 --add-host db:10.9.9.9 ";
        List<String> line = new ArrayList<>(List.of((options + name).split(" ")));
        line.addAll(List.of("sh", "-c", look));
        Queztl.Result result = own.run(line.toArray(String[]::new));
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
        result = own.run("run", "--sysctl", "no.such=1", name, "true");
        assertThat(result.status()).isEqualTo(126);
        assertThat(result.err()).contains("refuses --sysctl no.such=1");
    }

    /** As {@code docker run -d}, {@code logs}, {@code exec} and {@code stop}. */
    @Test
    @LongTest
    void background_hasNameOutputAndCommands() throws Exception {
        String image = publish("background");
        String name = "box";
        assertThat(
                        own.done(
                                        "run",
                                        "-dit",
                                        "--name",
                                        name,
                                        image,
                                        "sh",
                                        "-c",
                                        "echo up; exec sh")
                                .lines())
                .containsExactly(name);
        assertThat(own.run("ps", "-q").out().lines()).contains(name);
        assertThat(own.run("exec", "-u", "app", name, "id", "-u").out()).isEqualTo("1000\n");
        await("the shell's prompt")
                .until(() -> own.run("logs", name).out().matches("(?s).*up\r\n.+"));
        assertThat(own.run("logs", "--tail", "1", name).out()).doesNotContain("up");
        assertThat(own.run("exec", name, "touch", "/kept").status()).isZero();
        assertThat(own.run("stop", "-t", "60", name).status()).isZero();
        // What a VM has said can be read after its end.
        assertThat(own.run("logs", "-f", name).out()).contains("up\r\n");

        // It goes on with its disk, also when the image is no longer here.
        assertThat(own.run("rmi", image).status()).isZero();
        assertThat(own.run("ps", "-aq").out().lines()).contains(name);
        assertThat(own.done("start", name).lines()).containsExactly(name);
        assertThat(own.run("exec", name, "ls", "/kept").out()).isEqualTo("/kept\n");
        assertThat(own.run("rm", name).status()).isEqualTo(12);
        assertThat(own.run("rm", "-f", name).status()).isZero();
        assertThat(own.run("ps", "-aq").out().lines()).doesNotContain(name);

        own.refused(
                9,
                "it is not stored locally",
                "run",
                "-d",
                "--name",
                name,
                "--pull",
                "never",
                host + "/no:1");
    }

    @Test
    @LongTest
    void fullDisk_isNamed() throws Exception {
        assumeTrue(
                new ProcessBuilder("unshare", "-m", "true").start().waitFor() == 0,
                "no namespace of mounts can be made");
        Path small = Files.createDirectory(folder.resolve("small"));
        String mounted = "mount -t tmpfs -o size=30m none \"$0\" && exec \"$@\"";
        List<String> line =
                new ArrayList<>(List.of("unshare", "-m", "sh", "-c", mounted, small.toString()));
        line.addAll(Queztl.command("image", "pull", shared()));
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
        String name = publish("missing");
        Queztl.Result pulled = own.run("image", "pull", name);
        assertThat(pulled.out()).startsWith(name + " sha256:");
        assertThat(own.run("image", "ls").out()).contains(name);
        assertThat(own.run("image", "ls", "--json").out()).contains("\"name\":\"" + name + "\"");
        Queztl.Result result = own.run("run", name, "nothing");
        assertThat(result.status()).isEqualTo(127);
        assertThat(result.err()).contains("no program 'nothing'");
        assertThat(own.run("image", "rm", name).status()).isZero();
        assertThat(own.run("image", "rm", name).status()).isEqualTo(9);
    }
}
