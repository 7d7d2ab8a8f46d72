package io.queztl.e2e.operation;

import io.queztl.linux.Sha256;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The file server of a {@link Place}, which all hosts have mounted, and its faults. */
final class Storage {
    /** Opens the repository of the resources, whose key takes no time to derive. */
    static final String PASSWORD = "test";

    /** A FUSE mount without a server: requests wait until the script ends, and then fail. */
    private static final String HANG =
            """
            exec 3<>/dev/fuse
            mount -inc -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung "$0" &&
            echo && exec cat
            """;

    private final Site site;
    private final Place place;
    private final Disk disk;
    private final Path mount;
    private final Path root;

    private boolean unmounted;
    private @Nullable Process hang;
    private @Nullable Spoiled spoiled;

    private record Spoiled(Path file, byte[] intact) {}

    Storage(Site site, Place place) throws IOException, InterruptedException {
        this.site = site;
        this.place = place;
        mount = site.folder.resolve(place.name().toLowerCase(Locale.ROOT));
        disk = new Disk(site, Path.of(mount + "-disk"));
        root = Path.of(mount + "-disk/export");
        disk.create();
        site.shell("mkdir %s %s", root, mount);
        if (place == Place.VAULT) {
            createRepository();
        }
        site.shell("sync -f %s", root);
        mount();
    }

    private void createRepository() throws IOException {
        for (String folder : List.of("data", "index", "keys", "locks", "snapshots")) {
            Files.createDirectory(site.reach(root).resolve(folder));
        }
        String key = resource("restic-key.json");
        Files.writeString(site.reach(root).resolve("keys/" + Sha256.hex(key)), key);
        Files.write(
                site.reach(root).resolve("config"),
                Base64.getMimeDecoder().decode(resource("restic-config.base64")));
    }

    private static String resource(String name) throws IOException {
        try (InputStream in = Storage.class.getResourceAsStream(name)) {
            return new String(in.readAllBytes(), StandardCharsets.US_ASCII);
        }
    }

    private void mount() throws IOException, InterruptedException {
        // Or else a hang would propagate to the server's own folder.
        site.shell("mount --make-private %s/..; mount --bind %1$s %2$s", root, mount);
        unmounted = false;
    }

    /** Returns the place as a request names it. */
    String location() {
        return (place == Place.VAULT ? "restic:" : "") + mount;
    }

    /** Returns whether a listing has all backups. */
    boolean isReadable() {
        return !unmounted && hang == null && spoiled == null;
    }

    boolean isWell() {
        return isReadable() && !disk.isFull();
    }

    boolean hangs() {
        return hang != null;
    }

    void unmount() throws IOException, InterruptedException {
        site.shell("umount -l %s", mount);
        unmounted = true;
    }

    void hang() throws IOException {
        hang = Site.hold(site.enter(), HANG, mount.toString());
    }

    /** Fails the requests that wait, and serves new ones. */
    void resume() throws IOException, InterruptedException {
        if (hang instanceof Process process) {
            process.getOutputStream().close();
            process.waitFor();
            site.shell("umount -lc %s", mount);
            hang = null;
        }
    }

    void fill(int spare) throws IOException, InterruptedException {
        disk.fill(spare);
    }

    /** Returns the files whose paths in the place match a pattern, the oldest first. */
    List<Path> files(String pattern) {
        Path base = site.reach(root);
        Map<Path, Long> times = new TreeMap<>();
        Deque<File> rest = new ArrayDeque<>(List.of(base.toFile()));
        while (rest.poll() instanceof File file) {
            if (file.listFiles() instanceof File[] children) {
                rest.addAll(List.of(children));
            } else if (base.relativize(file.toPath()).toString().matches(pattern)) {
                times.put(file.toPath(), file.lastModified());
            }
        }
        return times.keySet().stream().sorted(Comparator.comparing(times::get)).toList();
    }

    /** Lets reads of one file end early or return a wrong byte, until {@link #mend}. */
    void spoil(int pick, boolean truncate) throws IOException, InterruptedException {
        List<Path> files = files("[^/]+\\.(backup|pack)|(snapshots|data/..)/\\p{XDigit}+");
        if (files.isEmpty()) {
            return;
        }
        Path file = files.reversed().get(pick % files.size());
        try {
            byte[] intact = Files.readAllBytes(file);
            byte[] wrong = Arrays.copyOf(intact, truncate ? intact.length / 2 : intact.length);
            wrong[wrong.length / 2] ^= 1;
            spoiled = new Spoiled(file, intact);
            overwrite(file, wrong);
        } catch (NoSuchFileException e) {
            return; // a retention has just deleted it
        }
        site.shell("rm -rf n?/run/restic || true"); // as on a host that has not read the file yet
    }

    /** Returns the name of the file that cannot be read; empty for none. */
    String spoiledFile() {
        return spoiled == null ? "" : String.valueOf(spoiled.file().getFileName());
    }

    private static void overwrite(Path file, byte[] bytes) throws IOException {
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.wrap(bytes));
            channel.truncate(bytes.length).force(true);
        }
    }

    /** Ends all faults. */
    void mend() throws IOException, InterruptedException {
        resume();
        disk.free();
        if (unmounted) {
            mount();
        }
        if (spoiled instanceof Spoiled(Path file, byte[] intact)) {
            spoiled = null;
            try {
                overwrite(file, intact);
            } catch (NoSuchFileException e) {
                return; // it has been deleted meanwhile
            }
            site.shell("rm -rf n?/run/restic || true");
        }
    }

    /** Loses what was not synced, and ends all faults. The hosts must be off. */
    void cutPower() throws IOException, InterruptedException {
        resume();
        if (!unmounted) {
            unmount();
        }
        disk.cutPower();
        mend();
    }
}
