package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;

/**
 * A seeded mix of changes to all stores through a daemon, with a record of what it acknowledged.
 */
final class StoreWorkload {
    /** The running VM of which snapshots are taken. */
    static final String RUNNING = "running";

    enum Kind {
        CONTAINER,
        IMAGE,
        VOLUME,
        NETWORK,
        SNAPSHOT
    }

    /** Gets a permit whenever a change begins. */
    final Semaphore begun = new Semaphore(0);

    private final Path runtime;
    private final String image;
    private final Random random;

    /** Whether each "KIND name" must exist; one whose change is under way is left out. */
    private final Map<String, Boolean> acknowledged = new TreeMap<>();

    private int count;

    /**
     * @param runtime the daemon's XDG_RUNTIME_DIR
     */
    StoreWorkload(Path runtime, String image, long seed) {
        this.runtime = runtime;
        this.image = image;
        random = new Random(seed);
    }

    synchronized Map<String, Boolean> acknowledged() {
        return new TreeMap<>(acknowledged);
    }

    private List<String> existing(Kind kind) {
        List<String> names = new ArrayList<>();
        acknowledged()
                .forEach((key, exists) -> {
                    if (exists && key.startsWith(kind + " ")) {
                        names.add(key.substring(key.indexOf(' ') + 1));
                    }
                });
        return names;
    }

    /** Makes one change; the kinds take turns, so that a short run has all of them. */
    void step() throws Exception {
        Kind kind = Kind.values()[count % Kind.values().length];
        List<String> names = existing(kind);
        boolean create = names.size() <= random.nextInt(kind == Kind.SNAPSHOT ? 2 : 4);
        count++;
        String name = create ? "n" + count : names.get(random.nextInt(names.size()));
        synchronized (this) {
            acknowledged.remove(kind + " " + name);
        }
        begun.release();
        if (create) {
            create(kind, name);
        } else {
            remove(kind, name);
        }
        synchronized (this) {
            acknowledged.put(kind + " " + name, create);
        }
    }

    private void create(Kind kind, String name) throws Exception {
        switch (kind) {
            case CONTAINER -> docker("POST /containers/create?name=" + name, "Image", image);
            case VOLUME -> docker("POST /volumes/create", "Name", name);
            case NETWORK -> docker("POST /networks/create", "Name", name);
            case SNAPSHOT -> rest("POST /v1/vms/%s/snapshot?wait=300".formatted(RUNNING), name);
            case IMAGE -> createImage(name);
        }
    }

    private void createImage(String name) throws Exception {
        List<String> containers = existing(Kind.CONTAINER);
        int way = random.nextInt(4);
        if (way == 0) {
            docker("POST /images/%s/tag?repo=%s".formatted(image, name));
        } else if (way == 1 && !containers.isEmpty()) {
            docker("POST /commit?container=%s&repo=%s".formatted(containers.getFirst(), name));
        } else {
            Path context = Files.createTempDirectory(runtime, "context");
            String step = way == 2 ? "COPY Dockerfile /" : "ENV A=";
            Files.writeString(
                    context.resolve("Dockerfile"), "FROM %s\n%s%s\n".formatted(image, step, name));
            Tool.run("tar", "-C", context.toString(), "-cf", context + ".tar", "Dockerfile");
            byte[] tar = Files.readAllBytes(Path.of(context + ".tar"));
            assertThat(ask("docker-engine", "POST /build?t=" + name, tar))
                    .doesNotContain("errorDetail");
        }
    }

    private void remove(Kind kind, String name) throws IOException {
        switch (kind) {
            case CONTAINER -> docker("DELETE /containers/" + name);
            case VOLUME -> docker("DELETE /volumes/" + name);
            case NETWORK -> docker("DELETE /networks/" + name);
            case SNAPSHOT -> ask("queztld", "DELETE /v1/snapshots/" + name, new byte[0]);
            case IMAGE -> docker("DELETE /images/%s?force=1".formatted(name));
        }
    }

    private void docker(String request) throws IOException {
        ask("docker-engine", request, json(Map.of()));
    }

    private void docker(String request, String member, String value) throws IOException {
        ask("docker-engine", request, json(Map.of(member, value)));
    }

    private void rest(String request, String name) throws IOException {
        assertThat(ask("queztld", request, json(Map.of("name", name)))).contains("stoodMicros");
    }

    private static byte[] json(Map<String, String> members) {
        return Json.write(members).getBytes(StandardCharsets.UTF_8);
    }

    private String ask(String socket, String request, byte[] body) throws IOException {
        Path path = runtime.resolve("queztl").resolve(socket);
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
            String head =
                    "%s HTTP/1.1\r\nHost: queztl\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n"
                            .formatted(request, body.length);
            String whole = head + new String(body, StandardCharsets.ISO_8859_1);
            Channels.newOutputStream(channel).write(whole.getBytes(StandardCharsets.ISO_8859_1));
            String answer =
                    new String(
                            Channels.newInputStream(channel).readAllBytes(),
                            StandardCharsets.UTF_8);
            assertThat(answer).as(request).startsWith("HTTP/1.1 20");
            return answer;
        }
    }
}
