package io.queztl.images.disk;

import static io.queztl.images.disk.LayeredMap.BLOCK;

import io.queztl.images.disk.LayeredMap.Run;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A read-only disk whose blocks lie in several unchanging files: its own, and its <i>parts</i>,
 * which other disks share by hard links. What none of them has is zero.
 *
 * <p>A part is beside the disk's file, and has that file's name with its id appended. So the file
 * contains no path, and the disk is moved or renamed by linking all of these files.
 */
public final class LayeredImage implements DiskImage {
    /** How the name of such a disk's file ends. */
    public static final String SUFFIX = ".layers";

    private final String name;
    private final LayeredMap map;
    private final Run[] runs;

    /** Its own file, and then the parts. */
    private final DiskImage[] files;

    /** Opens the files of a disk. */
    @FunctionalInterface
    public interface Opener {
        /** Opens the file whose name is that of the disk with this ending, as a raw image. */
        DiskImage open(String ending) throws IOException;
    }

    private LayeredImage(String name, LayeredMap map, Run[] runs, List<DiskImage> files) {
        this.name = name;
        this.map = map;
        this.runs = runs;
        this.files = files.toArray(new DiskImage[0]);
    }

    static LayeredImage open(Path path, ImageOptions options) throws IOException {
        if (!options.readOnly()) {
            throw readOnly(path.toString());
        }
        return open(path.toString(), ending -> openFile(Path.of(path + ending)));
    }

    /**
     * Opens a disk whose files are anywhere, such as in a backup.
     *
     * @param name for messages
     */
    public static LayeredImage open(String name, Opener opener) throws IOException {
        List<DiskImage> files = new ArrayList<>(List.of(opener.open("")));
        try {
            LayeredMap map = LayeredMap.read(files.getFirst(), name);
            for (LayeredMap.Part part : map.parts()) {
                files.add(opener.open("." + part.id()));
                checkLength(name, part, files.getLast().size());
            }
            return new LayeredImage(name, map, map.runs(files.getFirst(), name), files);
        } catch (IOException | RuntimeException e) {
            for (DiskImage file : files) {
                file.close();
            }
            throw e;
        }
    }

    /** A symbolic link could make a disk from elsewhere show any file of the host. */
    private static RawImage openFile(Path file) throws IOException {
        if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new ImageException("the image %s is missing, or not a file".formatted(file));
        }
        return RawImage.unchanging(file);
    }

    private static void checkLength(String name, LayeredMap.Part part, long length)
            throws ImageException {
        if (length != part.length()) {
            throw new ImageException(
                    "the layer %.12s of %s is missing or has the wrong length"
                            .formatted(part.id(), name));
        }
    }

    /** Whether a file's name is that of such a disk. */
    public static boolean isNamed(Path file) {
        return file.toString().endsWith(SUFFIX);
    }

    /** Returns where a disk has the part with an id of 64 hexadecimal digits. */
    public static Path part(Path disk, String id) {
        return Path.of(disk + "." + id);
    }

    /**
     * Returns the ids of a disk's parts.
     *
     * @throws ImageException if the disk is damaged, or a part is missing or has the wrong length
     */
    public static List<String> parts(Path disk) throws IOException {
        List<String> ids = new ArrayList<>();
        try (RawImage file = openFile(disk)) {
            for (LayeredMap.Part part : LayeredMap.read(file, disk.toString()).parts()) {
                Path path = part(disk, part.id());
                boolean regular = Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS);
                checkLength(
                        String.valueOf(disk.getFileName()), part, regular ? Files.size(path) : -1);
                ids.add(part.id());
            }
        }
        return ids;
    }

    /** Returns its own file for 0, and else a part. Only for a disk that was opened by its path. */
    ImageFile file(int index) {
        return ((RawImage) files[index]).file();
    }

    /** Returns the id and length of its own file for 0, and else of a part. */
    LayeredMap.Part describe(int index) {
        return index == 0
                ? new LayeredMap.Part(map.id(), files[0].size())
                : map.parts().get(index - 1);
    }

    /** Returns the names that its files have if its own has this one, in the order of the files. */
    List<Path> names(Path own) {
        List<Path> names = new ArrayList<>(List.of(own));
        map.parts().forEach(part -> names.add(part(own, part.id())));
        return names;
    }

    /** Returns the run that has a block of the disk, which must not be a hole. */
    Run runOf(int block) {
        return runs[find((long) block * BLOCK)];
    }

    /** Returns the index of the first run that ends after an offset. */
    private int find(long offset) {
        long block = offset / BLOCK;
        int low = 0;
        int high = runs.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (runs[middle].end() <= block) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private long startOf(int run) {
        return run == runs.length ? map.size() : (long) runs[run].start() * BLOCK;
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        read(offset, ScatterList.of(target));
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        ImageFile.checkRange(name, offset, target.bytes(), size());
        boolean _ = read(offset, target, false);
    }

    @Override
    public boolean readNow(long offset, ScatterList target) {
        try {
            return ImageFile.inside(offset, target.bytes(), size()) && read(offset, target, true);
        } catch (IOException e) {
            return false;
        }
    }

    private boolean read(long offset, ScatterList target, boolean now) throws IOException {
        long end = offset + target.bytes();
        int index = find(offset);
        for (long at = offset; at < end; ) {
            long start = startOf(index);
            long next = Math.min(end, at < start ? start : (long) runs[index].end() * BLOCK);
            ScatterList piece = target.slice(at - offset, next - at);
            if (at < start) {
                piece.zero();
            } else {
                Run run = runs[index++];
                long from = (long) run.from() * BLOCK + at - start;
                if (!now) {
                    files[run.part()].read(from, piece);
                } else if (!files[run.part()].readNow(from, piece)) {
                    return false;
                }
            }
            at = next;
        }
        return true;
    }

    @Override
    public long zeroRun(long offset, long length) throws IOException {
        ImageFile.checkRange(name, offset, length, size());
        int index = find(offset);
        long start = startOf(index);
        if (offset < start || length == 0) {
            return Math.clamp(start - offset, 0, length);
        }
        Run run = runs[index];
        return files[run.part()].zeroRun(
                (long) run.from() * BLOCK + offset - start,
                Math.min(length, (long) run.end() * BLOCK - offset));
    }

    @Override
    public long size() {
        return map.size();
    }

    @Override
    public ImageFormat format() {
        return ImageFormat.LAYERS;
    }

    @Override
    public boolean readOnly() {
        return true;
    }

    @Override
    public int allocationUnit() {
        return BLOCK;
    }

    private static ImageException readOnly(String name) {
        return new ImageException("the image " + name + " is read-only");
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        throw readOnly(name);
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        throw readOnly(name);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        throw readOnly(name);
    }

    @Override
    public void resize(long newSize) throws IOException {
        throw readOnly(name);
    }

    @Override
    public void flush() {}

    @Override
    public ImageInfo info() {
        return new ImageInfo(
                format(), size(), files[0].size(), Map.of("parts", "" + map.parts().size()));
    }

    @Override
    public void close() throws IOException {
        for (DiskImage file : files) {
            file.close();
        }
    }
}
