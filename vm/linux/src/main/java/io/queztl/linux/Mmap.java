package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Memory mappings: {@code mmap(2)}, {@code madvise(2)}. */
public final class Mmap {
    /** {@code PROT_READ}. */
    public static final int PROT_READ = 1;

    /** {@code PROT_WRITE}. */
    public static final int PROT_WRITE = 2;

    /** {@code PROT_EXEC}. */
    public static final int PROT_EXEC = 4;

    /** The size of a huge page. */
    public static final long HUGE_PAGE = 2 << 20;

    private static final int MAP_SHARED = 1;
    private static final int MAP_PRIVATE = 2;
    private static final int MAP_FIXED = 0x10;
    private static final int MAP_ANONYMOUS = 0x20;
    private static final int MAP_NORESERVE = 0x4000;
    private static final int MREMAP_MAYMOVE = 1;
    private static final int MREMAP_DONTUNMAP = 4;

    /** What one entry of the second highest kind of page tables covers. */
    private static final long TABLES = 1 << 30;

    private static final int MADV_DONTNEED = 4;
    private static final int MADV_REMOVE = 9;
    private static final int MADV_HUGEPAGE = 14;
    private static final int MADV_NOHUGEPAGE = 15;
    private static final int MADV_COLLAPSE = 25;
    private static final int MADV_POPULATE_READ = 22;
    private static final int MADV_POPULATE_WRITE = 23;

    private static final LibcFunction MMAP = LibcFunction.ofLong("mmap");
    private static final LibcFunction MUNMAP = LibcFunction.ofInt("munmap");
    private static final LibcFunction MREMAP = LibcFunction.ofLong("mremap");
    private static final LibcFunction MADVISE = LibcFunction.ofInt("madvise");

    /** Addresses within mappings that are never unmapped. */
    private static final Set<Long> RETAINED = ConcurrentHashMap.newKeySet();

    private Mmap() {}

    /** The size of the host's memory pages in bytes. */
    public static int pageSize() {
        return (int) LibcFunction.ofInt("getpagesize").call();
    }

    /**
     * All memory of this process, in which an offset is an address. Nothing checks its accesses.
     */
    public static MemorySegment addressSpace() {
        return MemorySegment.NULL.reinterpret(Long.MAX_VALUE);
    }

    /** True where these calls exist, which is on Linux. */
    public static boolean available() {
        return System.getProperty("os.name", "").equals("Linux");
    }

    /**
     * Maps the first bytes of a {@link Memfd} shared, readable and writable, for as long as {@code
     * arena} lives. The addresses behind it, up to {@code reserved} bytes in all, stay inaccessible
     * for as long.
     *
     * @param reserved a multiple of the page size, at least {@code bytes}
     * @throws LinuxException when the kernel refuses
     */
    public static MemorySegment shared(Memfd file, long bytes, long reserved, Arena arena) {
        return over(file.descriptor(), 0, bytes, reserved, MAP_SHARED, arena);
    }

    /**
     * Maps a part of a file readable and writable, as {@link #shared} does, but what is written
     * stays in this process. The file must not change as long as the mapping lives: what was not
     * written would change with it, and access to what it has lost ends the process.
     *
     * @param offset a multiple of the page size
     * @throws LinuxException when the kernel refuses
     */
    public static MemorySegment copy(
            HostFile file, long offset, long bytes, long reserved, Arena arena) {
        return over(file.descriptor(), offset, bytes, reserved, MAP_PRIVATE, arena);
    }

    /**
     * Remaps part of a {@link #shared} mapping or of a {@link #copy} to a file. Data written to a
     * copy is lost unless the file also has it.
     *
     * @param pages whole pages; no thread may access them during the call
     * @param copied whether the new mapping is a private copy
     * @throws LinuxException when the kernel refuses
     */
    public static void show(MemorySegment pages, Memfd file, long offset, boolean copied) {
        int flags = (copied ? MAP_PRIVATE : MAP_SHARED) | MAP_NORESERVE;
        place(pages.address(), pages.byteSize(), flags, file.descriptor(), offset);
    }

    /**
     * Remaps part of a {@link #copy} to another file, which must not change either.
     *
     * @param pages whole pages; no thread may access them during the call
     * @param offset a multiple of the page size
     * @throws LinuxException when the kernel refuses
     */
    public static void showCopy(MemorySegment pages, HostFile file, long offset) {
        int flags = MAP_PRIVATE | MAP_NORESERVE;
        place(pages.address(), pages.byteSize(), flags, file.descriptor(), offset);
    }

    /**
     * Detaches the page tables from a {@link #shared} mapping without changing its content, so that
     * a later remap ({@link #show}) is fast however many pages were in use. The pages are released
     * when the result is closed. Does nothing where the system lacks support ({@code mremap(2)},
     * MREMAP_DONTUNMAP).
     *
     * @param pages whole pages; no thread may access them during the call
     */
    public static Unloaded unload(MemorySegment pages) {
        long bytes = pages.byteSize();
        // Whole tables move only between places that are aligned alike. It is no more than a hint:
        // if another thread takes the place first, the system finds another one.
        long free;
        try (Arena look = Arena.ofConfined()) {
            int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
            free = map(bytes + TABLES, 0, flags, -1, look).address();
        }
        long alike = free + (pages.address() - free & TABLES - 1);
        int flags = MREMAP_MAYMOVE | MREMAP_DONTUNMAP;
        long moved = MREMAP.once(pages.address(), bytes, bytes, flags, alike);
        return new Unloaded(Math.max(moved, 0), bytes);
    }

    /**
     * What {@link #unload} took.
     *
     * @param address 0 if that was nothing
     */
    public record Unloaded(long address, long bytes) implements AutoCloseable {
        /** Lets go of it, once. */
        @Override
        public void close() {
            if (address != 0) {
                MUNMAP.call(address, bytes);
            }
        }
    }

    /** Maps a file over the beginning of a range that is otherwise inaccessible. */
    private static MemorySegment over(
            int fd, long offset, long bytes, long reserved, int sharing, Arena arena) {
        MemorySegment all =
                map(
                        reserved + HUGE_PAGE,
                        0,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
                        -1,
                        arena);
        MemorySegment aligned = all.asSlice(-all.address() & HUGE_PAGE - 1, bytes);
        place(aligned.address(), bytes, sharing | MAP_NORESERVE, fd, offset);
        return aligned;
    }

    /** Puts something else behind addresses that are mapped. */
    private static void place(long address, long bytes, int flags, int fd, long offset) {
        MMAP.call(address, bytes, PROT_READ | PROT_WRITE, flags | MAP_FIXED, fd, offset);
    }

    /**
     * Maps {@code bytes} of private anonymous memory, for as long as {@code arena} lives.
     *
     * @param protection a sum of {@link #PROT_READ}, {@link #PROT_WRITE}, {@link #PROT_EXEC}
     * @throws LinuxException when the kernel refuses
     */
    public static MemorySegment anonymous(long bytes, int protection, Arena arena) {
        return map(bytes, protection, MAP_PRIVATE | MAP_ANONYMOUS, -1, arena);
    }

    /**
     * Gives the memory behind a part of a {@link #copy} back to the system; it reads as zero from
     * then on.
     *
     * @param pages whole pages
     * @throws LinuxException when the kernel refuses
     */
    public static void discardCopy(MemorySegment pages) {
        int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
        place(pages.address(), pages.byteSize(), flags, -1, 0);
    }

    /**
     * Gives the memory behind a part of a {@link #shared} mapping back to the system; it reads as
     * zero from then on ({@code madvise(2)}, MADV_REMOVE).
     *
     * @param pages whole pages
     * @return false if the system cannot, so that nothing has changed
     */
    public static boolean discard(MemorySegment pages) {
        return MADVISE.result(pages.address(), pages.byteSize(), MADV_REMOVE) == 0;
    }

    /**
     * Prefaults a mapping's pages in one call, which takes a fraction of the time of one page fault
     * each ({@code madvise(2)}). Where that is unsupported, they fault in one by one.
     *
     * @param write they will be written, not only read
     */
    public static void populate(MemorySegment range, boolean write) {
        long start = range.address() & -4096L;
        long bytes = range.address() + range.byteSize() - start;
        MADVISE.once(start, bytes, write ? MADV_POPULATE_WRITE : MADV_POPULATE_READ);
    }

    /**
     * Asks for pages of 2 MiB behind a part of an {@link #anonymous} mapping, which the system
     * gives if it has some.
     */
    public static void preferHugePages(MemorySegment pages) {
        MADVISE.once(pages.address(), pages.byteSize(), MADV_HUGEPAGE);
    }

    /** Gives whole pages of an {@link #anonymous} mapping back; their content is lost. */
    public static void release(MemorySegment pages) {
        MADVISE.once(pages.address(), pages.byteSize(), MADV_DONTNEED);
    }

    /** Asks for small pages only, so that a sparsely used range takes little memory. */
    public static void avoidHugePages(MemorySegment pages) {
        MADVISE.once(pages.address(), pages.byteSize(), MADV_NOHUGEPAGE);
    }

    /**
     * Asks for a range that is in use to be moved into pages of 2 MiB: at once from Linux 6.1 on.
     */
    public static void collapse(MemorySegment pages) {
        preferHugePages(pages);
        MADVISE.once(pages.address(), pages.byteSize(), MADV_COLLAPSE);
    }

    /**
     * Moves a part of a {@link #shared} mapping into huge pages, even if the host gives shared
     * memory none by default (Linux 6.1).
     *
     * @return false if the host cannot, or has none free
     */
    public static boolean collapseShared(MemorySegment pages) {
        return MADVISE.once(pages.address(), pages.byteSize(), MADV_COLLAPSE) == 0;
    }

    /**
     * Maps a part of a file shared and writable, and has the file system allocate it. An access
     * causes an {@link InternalError} if the file has been truncated since.
     *
     * @throws LinuxException when the kernel refuses, which it always does before Linux 5.14
     */
    public static MemorySegment forStores(HostFile file, long offset, long bytes, Arena arena) {
        long skipped = offset % pageSize();
        MemorySegment pages = device(file.descriptor(), offset - skipped, skipped + bytes, arena);
        MADVISE.call(pages.address(), pages.byteSize(), MADV_POPULATE_WRITE);
        return pages.asSlice(skipped);
    }

    /** Maps a part of a device shared, readable and writable. */
    static MemorySegment device(int descriptor, long offset, long bytes, Arena arena) {
        long address = MMAP.call(0, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, offset);
        return MemorySegment.ofAddress(address).reinterpret(bytes, arena, Mmap::unmap);
    }

    private static MemorySegment map(long bytes, int protection, int flags, int fd, Arena arena) {
        long address = MMAP.call(0, bytes, protection, flags, fd, 0);
        return MemorySegment.ofAddress(address).reinterpret(bytes, arena, Mmap::unmap);
    }

    /** Leaves a mapping in place when its arena closes, since native code may still access it. */
    static void retain(MemorySegment part) {
        RETAINED.add(part.address());
    }

    private static void unmap(MemorySegment segment) {
        long start = segment.address();
        for (long at : RETAINED) {
            if (at >= start && at < start + segment.byteSize()) {
                return;
            }
        }
        MUNMAP.call(start, segment.byteSize());
    }
}
