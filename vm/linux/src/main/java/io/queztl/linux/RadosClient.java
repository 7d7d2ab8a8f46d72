package io.queztl.linux;

import static io.queztl.linux.CephFunction.*;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A client of a Ceph cluster: a {@code rados_t}. Methods throw {@link LinuxException}, and those
 * that need the cluster block for as long as it does not answer. Pools are closed first.
 */
public final class RadosClient implements AutoCloseable {
    private static final int MAX_VALUE = 1 << 16;

    private final long handle;

    /**
     * Creates a client that is not connected.
     *
     * @param cluster usually {@code ceph}
     * @param user such as {@code client.admin}
     * @throws UnsatisfiedLinkError if librbd is missing or too old
     */
    public RadosClient(String cluster, String user) {
        CephFunction.load();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(JAVA_LONG);
            RADOS_CREATE2.call(out.address(), text(arena, cluster), text(arena, user), 0);
            handle = out.get(JAVA_LONG, 0);
        }
    }

    /** Reads a configuration file; for null, the first that exists in Ceph's usual places. */
    public void readConfiguration(@Nullable String file) {
        try (Arena arena = Arena.ofConfined()) {
            RADOS_CONF_READ_FILE.call(handle, text(arena, file));
        }
    }

    /** Applies options in the syntax of Ceph's command lines. */
    public void parseArguments(List<String> arguments) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment argv = arena.allocate(JAVA_LONG, arguments.size() + 2L);
            argv.setAtIndex(JAVA_LONG, 0, text(arena, "queztl"));
            for (int i = 0; i < arguments.size(); i++) {
                argv.setAtIndex(JAVA_LONG, i + 1, text(arena, arguments.get(i)));
            }
            RADOS_CONF_PARSE_ARGV.call(handle, arguments.size() + 1, argv.address());
        }
    }

    /** Overrides an option. */
    public void set(String option, String value) {
        try (Arena arena = Arena.ofConfined()) {
            RADOS_CONF_SET.call(handle, text(arena, option), text(arena, value));
        }
    }

    /** Returns the value of an option. */
    public String get(String option) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(MAX_VALUE);
            RADOS_CONF_GET.call(handle, text(arena, option), value.address(), MAX_VALUE);
            return value.getString(0);
        }
    }

    /** Connects to a monitor, and authenticates. */
    public void connect() {
        RADOS_CONNECT.call(handle);
    }

    /** Makes the cluster refuse the client at an address for some time. */
    public void blocklist(String address, long seconds) {
        try (Arena arena = Arena.ofConfined()) {
            RADOS_BLOCKLIST_ADD.call(handle, text(arena, address), seconds);
        }
    }

    /** Fetches the newest map of the cluster, which includes the blocklist. */
    public void awaitLatestMap() {
        RADOS_WAIT_FOR_LATEST_OSDMAP.call(handle);
    }

    /**
     * Opens a pool. A write for which it has no room fails instead of waiting.
     *
     * @param namespace empty for the default one
     */
    public RbdPool pool(String name, String namespace) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment out = arena.allocate(JAVA_LONG);
            RADOS_IOCTX_CREATE.call(handle, text(arena, name), out.address());
            long pool = out.get(JAVA_LONG, 0);
            RADOS_IOCTX_SET_NAMESPACE.result(pool, text(arena, namespace));
            RADOS_SET_POOL_FULL_TRY.result(pool);
            return new RbdPool(pool);
        }
    }

    @Override
    public void close() {
        RADOS_SHUTDOWN.result(handle);
    }
}
