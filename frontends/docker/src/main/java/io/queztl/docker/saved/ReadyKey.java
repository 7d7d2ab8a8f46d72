package io.queztl.docker.saved;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.DefaultSize;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.ShareConfig;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.jspecify.annotations.Nullable;

/** The digests of everything that a twin can read. */
final class ReadyKey {
    /** Each start looks at all files of the binds. */
    private static final int MAX_FILES = 100_000;

    private final MessageDigest digest = Digest.start();
    private int files;

    /**
     * Both have 64 hexadecimal digits.
     *
     * @param own names the snapshot on this node
     * @param shared is the same on other nodes; null if the twin reads files of this host
     */
    record Digests(String own, @Nullable String shared) {}

    private ReadyKey() {}

    /** {@code vm} is the container or its twin. */
    static Digests of(TwinPlan plan, StoredVm vm) throws IOException, UnsuitableException {
        Home home = plan.container().home();
        Path file = Path.of("/etc/resolv.conf");
        String resolver =
                Files.isReadable(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
        String shared = shared(plan, vm, resolver);
        ReadyKey key = new ReadyKey();
        key.add(List.of(shared, resolver, ReadySize.of(plan.spec())));
        if (KernelStore.of(home).find(null) instanceof OwnKernel kernel) {
            key.addTree(kernel.folder());
        }
        for (ShareConfig share : plan.spec().devices(ShareConfig.class)) {
            if (!plan.isVolume(share)) {
                key.addTree(share.target().toRealPath());
            }
        }
        return new Digests(key.end(), key.files == 0 ? shared : null);
    }

    private static String shared(TwinPlan plan, StoredVm vm, String resolver) throws IOException {
        ReadyKey key = new ReadyKey();
        Home home = plan.container().home();
        key.add(List.of(QueztlVersion.TEXT, StoredImages.idOf(vm.folder())));
        key.add(home.environment().getOrDefault("QUEZTL_ACCEL", ""));
        key.add(home.environment().getOrDefault(DefaultSize.VARIABLE, ""));
        key.add(inputs(plan.spec(), home));
        key.add(DnsSettings.withHostOptions(null, resolver));
        key.add(
                List.of(
                        plan.label().port(),
                        plan.label().path(),
                        plan.label().text(),
                        plan.readdressed()));
        key.add(
                plan.health() instanceof HealthCheckSpec health
                        ? List.of(health.test(), health.shell(), health.user())
                        : null);
        for (ContainerSetup.Archive archive : PendingFiles.list(vm)) {
            key.addArchive(vm, archive);
        }
        return key.end();
    }

    /** Leaves out the image's name, the limits that the host enforces, and the host's own size. */
    private static Map<String, ?> inputs(VmSpec spec, Home home) {
        long disk = ReadySize.of(spec).disk();
        VmSpec plain =
                new ReadySize(0, disk == DefaultSize.of(home).diskBytes() ? 0 : disk)
                        .applyTo(spec)
                        .with(Limits.NONE);
        JsonObject members = JsonObject.of(VmSpecJson.members(plain, home));
        JsonObject guest = members.object("guest");
        guest.members().remove("image");
        guest.members().remove("pull");
        members.members().put("guest", guest.members());
        return members.members();
    }

    private String end() {
        return HexFormat.of().formatHex(digest.digest());
    }

    /** Lengths keep the values apart. Maps are sorted, since their order differs between JVMs. */
    private void add(@Nullable Object value) {
        if (value instanceof Map<?, ?> map) {
            add("{" + map.size());
            new TreeMap<>(JsonObject.of(map).members())
                    .forEach((name, each) -> {
                        add(name);
                        add(each);
                    });
        } else if (value instanceof List<?> list) {
            add("[" + list.size());
            list.forEach(this::add);
        } else {
            String text = String.valueOf(value);
            ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES + 2 * text.length());
            bytes.putInt(value == null ? -1 : text.length()).asCharBuffer().put(text);
            digest.update(bytes.array());
        }
    }

    /** The change time covers content, owner and attributes, and no program can set it back. */
    private void addTree(Path path) throws IOException, UnsuitableException {
        if (++files > MAX_FILES) {
            throw new UnsuitableException("its binds have more than 100,000 files");
        }
        Map<String, Object> status =
                Files.readAttributes(
                        path,
                        "unix:ino,size,ctime,lastModifiedTime,isDirectory",
                        LinkOption.NOFOLLOW_LINKS);
        add(List.of(path.toString(), status));
        if (Boolean.TRUE.equals(status.get("isDirectory"))) {
            List<Path> children;
            try (Stream<Path> entries = Files.list(path)) {
                children = entries.limit(MAX_FILES).sorted().toList();
            }
            for (Path child : children) {
                addTree(child);
            }
        }
    }

    /** Times are left out: clients stamp the files that they generate with the present one. */
    private void addArchive(StoredVm vm, ContainerSetup.Archive archive) throws IOException {
        add(archive.path());
        try (TarArchiveInputStream tar =
                new TarArchiveInputStream(
                        new BufferedInputStream(PendingFiles.open(vm, archive)), "ISO-8859-1")) {
            for (TarArchiveEntry entry; (entry = tar.getNextEntry()) != null; ) {
                add(
                        List.of(
                                entry.getName(),
                                entry.getLinkFlag(),
                                entry.getLinkName(),
                                entry.getMode(),
                                entry.getLongUserId(),
                                entry.getLongGroupId(),
                                entry.getDevMajor(),
                                entry.getDevMinor(),
                                entry.getRealSize(),
                                entry.getExtraPaxHeaders()));
                tar.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
            }
        }
    }
}
