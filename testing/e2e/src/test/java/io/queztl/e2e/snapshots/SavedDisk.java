package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;

/** Looks into the disks of a saved machine. */
final class SavedDisk {
    private static final Path E2FSCK = Path.of("/usr/sbin/e2fsck");

    /** Where the root file system of Debian's disk begins. */
    private static final int ROOT_AT = 16 << 20;

    private SavedDisk() {}

    /** Where a machine's disk is, counted from 0: the uppermost of its files. */
    static Path file(Path saved, int index) {
        Path file = saved.resolve("disk%d.qcow2".formatted(index));
        for (int change = 1; ; change++) {
            Path next = saved.resolve("disk%d.%d.qcow2".formatted(index, change));
            if (!Files.exists(next)) {
                return file;
            }
            file = next;
        }
    }

    /** What is on it; checks the image, too. */
    static byte[] content(Path disk) throws Exception {
        if (Files.isExecutable(Path.of("/usr/bin/qemu-img"))) {
            Tool.run("qemu-img", "check", "-f", "qcow2", disk.toString());
        }
        try (DiskImage image = Images.open(disk, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            assertThat(Images.check(image)).containsExactly(0, 0);
            byte[] all = new byte[(int) image.size()];
            image.read(0, MemorySegment.ofArray(all));
            return all;
        }
    }

    /**
     * Checks a disk with a file system.
     *
     * @param inUse it was mounted, so that it is as after a loss of power: the journal may have to
     *     be replayed, and nothing be wrong then
     */
    static void check(Path saved, int index, boolean inUse) throws Exception {
        checkFileSystem(content(file(saved, index)), saved.resolveSibling("check.raw"), inUse);
    }

    /** The same for what {@link #content} has read. */
    static void checkFileSystem(byte[] content, Path scratch, boolean inUse) throws Exception {
        if (!Files.isExecutable(E2FSCK)) {
            return;
        }
        Files.write(scratch, content);
        if (inUse) {
            replayJournal(scratch);
        }
        Tool.run(E2FSCK.toString(), "-fn", scratch.toString());
        Files.delete(scratch);
    }

    /**
     * Checks the disk of {@code queztl run debian}, which was in use.
     *
     * @param scratch where there is room for all that is on it
     */
    static void checkDebian(Path saved, Path scratch) throws Exception {
        Path root = scratch.resolve("root.raw");
        Path disk = file(saved, 0);
        try (DiskImage image = Images.open(disk, ImageFormat.QCOW2, new ImageOptions(true, true));
                RandomAccessFile out = new RandomAccessFile(root.toFile(), "rw")) {
            assertThat(Images.check(image)).containsExactly(0, 0);
            // e2fsck cannot go on behind an offset once it has replayed a journal.
            out.setLength(image.size() - ROOT_AT);
            byte[] piece = new byte[1 << 16];
            for (long at = ROOT_AT; at < image.size(); at += piece.length) {
                at += image.zeroRun(at, image.size() - at) / piece.length * piece.length;
                if (at < image.size()) {
                    image.read(at, MemorySegment.ofArray(piece));
                    out.seek(at - ROOT_AT);
                    out.write(piece);
                }
            }
        }
        if (Files.isExecutable(E2FSCK)) {
            replayJournal(root);
            Tool.run(E2FSCK.toString(), "-fn", root.toString());
        }
        Files.delete(root);
    }

    private static void replayJournal(Path disk) throws IOException, InterruptedException {
        Queztl.Result replay =
                Tool.result(new ProcessBuilder(E2FSCK.toString(), "-p", disk.toString()));
        assertThat(replay.status()).as(replay.toString()).isLessThanOrEqualTo(1);
    }
}
