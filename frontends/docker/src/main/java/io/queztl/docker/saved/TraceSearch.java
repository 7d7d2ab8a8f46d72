package io.queztl.docker.saved;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.queztl.api.control.Operation;
import io.queztl.api.request.GuestOutput;
import io.queztl.api.spec.Guest;
import io.queztl.base.process.ShellText;
import io.queztl.guests.oci.DiskChanges;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.tree.FileNode;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * Searches a suspended twin for its {@link Identity}: its log, the memory of its processes, and the
 * files that it has written.
 */
final class TraceSearch {
    /** How many bytes the agent prints before the start of a match, and from there on. */
    private static final int CONTEXT = 128;

    /** Every process has the variable, and any call of uname(2) leaves the name behind. */
    private static final Pattern UNUSED_NAME =
            Pattern.compile("(?s)(?<![A-Za-z_])HOSTNAME|Linux\\x00{60}$");

    private final TwinPlan plan;
    private final LocalNode node;
    private final StoredVm vm;
    private final Guest.Image guest;
    private final Set<Identity> wanted = EnumSet.allOf(Identity.class);
    private final Map<String, String> found = new TreeMap<>();

    TraceSearch(TwinPlan plan, LocalNode node, StoredVm vm) {
        this.plan = plan;
        this.node = node;
        this.vm = vm;
        guest = (Guest.Image) plan.spec().guest();
    }

    /** Returns the first place of each that it finds, by {@link Identity#file}. */
    Map<String, String> run(List<ShareConfig> volumes) throws IOException {
        if (!plan.readdressed()) {
            return found;
        }
        if (!Identity.NAME.text().equals(guest.hostName())) {
            wanted.remove(Identity.NAME);
        }
        try (OutputReader log = new OutputReader(vm)) {
            OutputStream scanner = new Scanner("its log");
            while (log.next() instanceof OutputLog.Frame frame) {
                scanner.write(frame.data());
            }
        }
        searchDisk();
        for (ShareConfig volume : volumes) {
            searchVolume(
                    volume.folder(), "its volume at " + plan.spec().mounts().get(volume.tag()));
        }
        List<String> inMemory = new ArrayList<>(List.of("/dev/shm"));
        guest.surroundings().tmpfsMounts().forEach(each -> inMemory.add(each.path()));
        for (String folder : inMemory) {
            execute(
                    "/dev/.queztl/busybox tar -c " + ShellText.quoted(folder),
                    new Scanner("its files in " + folder));
        }
        searchMemory();
        return found;
    }

    private void note(Identity identity, String place) {
        wanted.remove(identity);
        found.put(identity.file(), place);
    }

    private void execute(String script, OutputStream out) throws IOException {
        int status =
                node.exec(
                        vm.id(),
                        Operation.Exec.script(script),
                        null,
                        out,
                        OutputStream.nullOutputStream());
        if (status != 0) {
            throw new IOException(
                    "'%s' has ended with status %d in its twin".formatted(script, status));
        }
    }

    private void searchDisk() throws IOException {
        execute("/dev/.queztl/busybox sync", OutputStream.nullOutputStream());
        Path copy =
                Files.createDirectory(vm.folder().resolveSibling(".search")).resolve("disk.qcow2");
        node.call(vm.id(), new Operation.DiskCopy(0, copy.toString()));
        try (DiskFolder before = DiskFolder.open(RootDisk.first(vm.folder()));
                DiskFolder now =
                        DiskFolder.open(
                                new DiskConfig(
                                        copy.toString(),
                                        ImageFormat.QCOW2,
                                        true,
                                        "",
                                        false,
                                        true,
                                        false))) {
            for (DiskChanges.Change change : DiskChanges.between(before, now)) {
                if (wanted.isEmpty() || DiskChanges.OF_ENGINE.contains(change.path())) {
                    continue;
                }
                OutputStream scanner = new Scanner("the file " + change.path());
                scanner.write(change.path().getBytes(ISO_8859_1));
                if (now.find(change.path()) instanceof FileNode file
                        && file.kind() != FileNode.Kind.DIRECTORY) {
                    try (TarArchiveOutputStream tar = DiskFolder.archive(scanner)) {
                        now.copy(change.path(), "file", tar, _ -> {});
                    }
                }
            }
        }
    }

    private void searchVolume(Path folder, String place) throws IOException {
        OutputStream scanner = new Scanner(place);
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.toList()) {
                scanner.write((folder.relativize(file) + "\n").getBytes(ISO_8859_1));
                if (!wanted.isEmpty() && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                    try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
                        in.transferTo(scanner);
                    }
                }
            }
        }
    }

    private void searchMemory() throws IOException {
        if (wanted.isEmpty()) {
            return;
        }
        GuestOutput out = new GuestOutput();
        execute(
                "exec /dev/.queztl/agent -m "
                        + String.join(" ", wanted.stream().map(Identity::text).toList()),
                out);
        String matches = out.toString(ISO_8859_1);
        for (int at = CONTEXT; at + CONTEXT <= matches.length(); at += 2 * CONTEXT) {
            String before = matches.substring(at - CONTEXT, at);
            String after = matches.substring(at, at + CONTEXT);
            for (Identity each : List.copyOf(wanted)) {
                if (after.startsWith(each.text())
                        && isKept(each, before, after, String.valueOf(guest.hostName()))) {
                    note(each, "its memory");
                }
            }
        }
    }

    /**
     * Whether a match in memory is more than a trace of the C library, which reads the line of
     * {@code /etc/hosts} for any lookup, and splits it in place.
     *
     * @param after begins with the match
     */
    static boolean isKept(Identity identity, String before, String after, String hostName) {
        String address = Identity.ADDRESS.text();
        String line =
                identity == Identity.ADDRESS
                        ? after
                        : before.substring(before.length() - address.length() - 1) + after;
        if (line.startsWith(address + "\t" + hostName)
                || line.startsWith(address + "\0" + hostName)) {
            return false;
        }
        return identity == Identity.ADDRESS || !UNUSED_NAME.matcher(before).find();
    }

    /** Notes what is written to it. */
    private final class Scanner extends OutputStream {
        private final String place;
        private String tail = "";

        Scanner(String place) {
            this.place = place;
        }

        @Override
        public void write(int b) {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int start, int length) {
            String text = tail + new String(bytes, start, length, ISO_8859_1);
            for (Identity each : List.copyOf(wanted)) {
                if (text.contains(each.text())) {
                    note(each, place);
                }
            }
            tail = text.substring(Math.max(0, text.length() - Identity.NAME.text().length()));
        }
    }
}
