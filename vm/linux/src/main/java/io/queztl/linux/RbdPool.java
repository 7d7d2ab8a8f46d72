package io.queztl.linux;

import static io.queztl.linux.CephFunction.*;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The images in a pool of Ceph: a {@code rados_ioctx_t}. Methods throw {@link LinuxException}, and
 * block for as long as the cluster does not answer. Images are closed first.
 */
public final class RbdPool implements AutoCloseable {
    private static final int OPTION_FORMAT = 0, OPTION_FEATURES_SET = 8, OPTION_CLONE_FORMAT = 12;
    private static final int FEATURE_LAYERING = 1;

    // rbd_image_spec_t
    private static final int SPEC_BYTES = 16, SPEC_NAME = 8;

    private final long handle;

    RbdPool(long handle) {
        this.handle = handle;
    }

    /** Creates an empty image that can be cloned and locked. */
    public void create(String name, long bytes) {
        try (Arena arena = Arena.ofConfined()) {
            withOptions(options -> RBD_CREATE4.call(handle, text(arena, name), bytes, options));
        }
    }

    /** Creates an image that reads as a snapshot, which need not be protected. */
    public void cloneFrom(RbdPool parentPool, String parent, String snapshot, String name) {
        try (Arena arena = Arena.ofConfined()) {
            withOptions(options -> {
                RBD_IMAGE_OPTIONS_SET_UINT64.call(options, OPTION_CLONE_FORMAT, 2);
                RBD_CLONE3.call(
                        parentPool.handle,
                        text(arena, parent),
                        text(arena, snapshot),
                        handle,
                        text(arena, name),
                        options);
            });
        }
    }

    private static void withOptions(LongConsumer call) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(JAVA_LONG);
            RBD_IMAGE_OPTIONS_CREATE.result(out.address());
            long options = out.get(JAVA_LONG, 0);
            try {
                RBD_IMAGE_OPTIONS_SET_UINT64.call(options, OPTION_FORMAT, 2);
                RBD_IMAGE_OPTIONS_SET_UINT64.call(
                        options,
                        OPTION_FEATURES_SET,
                        FEATURE_LAYERING | RbdHandle.FEATURE_EXCLUSIVE_LOCK);
                call.accept(options);
            } finally {
                RBD_IMAGE_OPTIONS_DESTROY.result(options);
            }
        }
    }

    /** Removes an image that is not open and has no snapshots. */
    public void remove(String name, IntConsumer percent) {
        try (Arena arena = Arena.ofConfined();
                RbdProgress progress = new RbdProgress(percent)) {
            RBD_REMOVE_WITH_PROGRESS.call(
                    handle, text(arena, name), RbdProgress.CALLBACK, progress.key);
        }
    }

    /** Gives an image a name that is free. */
    public void rename(String from, String to) {
        try (Arena arena = Arena.ofConfined()) {
            RBD_RENAME.call(handle, text(arena, from), text(arena, to));
        }
    }

    /** Returns the names of the images. */
    public List<String> list() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment count = arena.allocateFrom(JAVA_LONG, 256);
            MemorySegment specs;
            int result;
            do {
                specs = arena.allocate(SPEC_BYTES * count.get(JAVA_LONG, 0), 8);
                result = RBD_LIST2.result(handle, specs.address(), count.address());
            } while (result == -ERANGE);
            LibcFunction.checked(RBD_LIST2.toString(), result);
            List<String> names = new ArrayList<>();
            for (long i = 0; i < count.get(JAVA_LONG, 0); i++) {
                names.add(textAt(specs, i * SPEC_BYTES + SPEC_NAME));
            }
            RBD_IMAGE_SPEC_LIST_CLEANUP.result(specs.address(), names.size());
            return names;
        }
    }

    /** Opens an image, or one of its snapshots. It does not take the lock. */
    public RbdHandle open(String name, @Nullable String snapshot, boolean readOnly) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(JAVA_LONG);
            (readOnly ? RBD_OPEN_READ_ONLY : RBD_OPEN)
                    .call(handle, text(arena, name), out.address(), text(arena, snapshot));
            return new RbdHandle(handle, out.get(JAVA_LONG, 0));
        }
    }

    @Override
    public void close() {
        RADOS_IOCTX_DESTROY.result(handle);
    }
}
