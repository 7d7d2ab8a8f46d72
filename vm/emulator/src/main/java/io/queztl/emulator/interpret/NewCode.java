package io.queztl.emulator.interpret;

import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.machinecode.ArchiveWriter;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.RegionArchive;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.memory.SecondStage;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Pages of 64-bit guest code that wait to be translated into a {@link RegionArchive}. This holds no
 * host code, so it may come from a process that is not trusted.
 */
public final class NewCode {
    static final int CODE_SIZE = 8;
    private static final int PAGE = SecondStage.PAGE_SIZE, BITMAP = PAGE / Byte.SIZE;

    /** Bounds the heap that this takes. */
    static final int MAX_PAGES = 8192;

    /** A copy of a page, and the offsets of its new blocks. The copy may be newer than those. */
    record Page(byte[] bytes, BitSet offsets, BitSet hot) {}

    final Queue<Page> pages = new ConcurrentLinkedQueue<>();

    /** A restore may still change those of a VM. */
    private final Supplier<Set<Feature>> features;

    /** Has no pages yet. */
    public NewCode(Supplier<Set<Feature>> features) {
        this.features = features;
    }

    /** Reads what {@link #moveTo} has written. */
    public static NewCode read(InputStream from) throws IOException {
        DataInputStream in = new DataInputStream(from);
        Set<Feature> features = EnumSet.noneOf(Feature.class);
        for (Feature feature : Feature.values()) {
            if (in.readBoolean()) {
                features.add(feature);
            }
        }
        NewCode code = new NewCode(() -> features);
        for (int count = 0; count < MAX_PAGES && in.readBoolean(); count++) {
            code.pages.add(
                    new Page(
                            read(in, PAGE),
                            BitSet.valueOf(read(in, BITMAP)),
                            BitSet.valueOf(read(in, BITMAP))));
        }
        return code;
    }

    private static byte[] read(DataInputStream in, int count) throws IOException {
        byte[] bytes = new byte[count];
        in.readFully(bytes);
        return bytes;
    }

    /** Removes the pages, and writes them for another process of this build. */
    public void moveTo(OutputStream to) throws IOException {
        DataOutputStream out = new DataOutputStream(to);
        for (Feature feature : Feature.values()) {
            out.writeBoolean(features.get().contains(feature));
        }
        while (pages.poll() instanceof Page next) {
            out.writeBoolean(true);
            out.write(next.bytes);
            out.write(Arrays.copyOf(next.offsets.toByteArray(), BITMAP));
            out.write(Arrays.copyOf(next.hot.toByteArray(), BITMAP));
        }
        out.writeBoolean(false);
        out.flush();
    }

    /** Returns what the translation depends on, besides the build. */
    public String describe() {
        return "host " + HostCode.describeHost() + "\n" + describeGuest();
    }

    /** Returns the part of {@link #describe} that is the same on every host. */
    public String describeGuest() {
        return "guest " + features.get() + "\n";
    }

    RegionArchive.BlockDecoder newDecoder() {
        CodeCache.Workspace workspace = new CodeCache.Workspace(new Decoder(features.get()));
        return (page, offset) -> {
            synchronized (workspace) {
                return workspace.decodeWithin(page, offset, CODE_SIZE);
            }
        };
    }

    /**
     * Removes pages, and translates them into an archive.
     *
     * @param packaged what VMs use for the pages that the archive lacks
     * @param goOn asked before each page
     * @return false if the archive is full
     */
    public boolean write(
            Path folder,
            String key,
            @Nullable RegionArchive packaged,
            HostCode code,
            BooleanSupplier goOn)
            throws IOException {
        try (ArchiveWriter writer = new ArchiveWriter(folder, key, packaged, code, newDecoder())) {
            while (!writer.isFull() && goOn.getAsBoolean() && pages.poll() instanceof Page next) {
                writer.add(next.bytes, next.offsets, next.hot);
            }
            return !writer.isFull();
        }
    }

    /** Fills a new archive with the portable code of another. */
    public void copyPortable(RegionArchive source, Path folder, String key, HostCode code)
            throws IOException {
        try (ArchiveWriter writer = new ArchiveWriter(folder, key, null, code, newDecoder())) {
            writer.copyPortable(source);
        }
    }
}
