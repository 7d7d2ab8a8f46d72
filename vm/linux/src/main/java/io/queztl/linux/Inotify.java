package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Reports changes in directories and files of a {@link HostFolder} ({@code inotify(7)}). Unlike the
 * JDK's watch service it pairs renames, takes names as bytes, and can be read synchronously. One
 * thread may be in {@link #await} while another calls the other methods.
 */
public final class Inotify implements AutoCloseable {
    /** The bits of {@link Event#mask} that name a change. */
    public static final int MODIFY = 2,
            ATTRIB = 4,
            CLOSE_WRITE = 8,
            MOVED_FROM = 0x40,
            MOVED_TO = 0x80,
            CREATE = 0x100,
            DELETE = 0x200;

    /** The other bits: events were lost, the watch has ended, the name is a directory's. */
    public static final int OVERFLOW = 0x4000, IGNORED = 0x8000, IS_DIRECTORY = 0x4000_0000;

    private static final int CHANGES =
            MODIFY | ATTRIB | CLOSE_WRITE | MOVED_FROM | MOVED_TO | CREATE | DELETE;
    private static final int MOVE_SELF = 0x800;
    private static final int ONLY_DIRECTORY = 0x100_0000, EXCLUDE_UNLINKED = 0x400_0000;
    private static final int O_CLOEXEC = 0x8_0000, POLLIN = 1;
    private static final int HEADER = 16, LONGEST_EVENT = HEADER + 256, MOST_EVENTS = 1 << 15;

    private static final LibcFunction INIT = LibcFunction.ofInt("inotify_init1");
    private static final LibcFunction ADD = LibcFunction.ofInt("inotify_add_watch");
    private static final LibcFunction REMOVE = LibcFunction.ofInt("inotify_rm_watch");
    private static final LibcFunction READ = LibcFunction.ofLong("read");
    private static final LibcFunction POLL = LibcFunction.ofInt("poll");

    /**
     * One change.
     *
     * @param cookie equal in the two halves of a rename
     * @param name one byte in each character; empty for the watched directory or file itself
     */
    public record Event(int watch, int mask, int cookie, String name) {
        /** Whether it has one of these bits. */
        public boolean is(int bits) {
            return (mask & bits) != 0;
        }
    }

    private final int descriptor;
    private final EventCounter wakeUp;

    /** Not a segment, whose accessors are slow until C2 has compiled them. */
    private final ByteBuffer buffer =
            ByteBuffer.allocateDirect(16 << 10).order(ByteOrder.nativeOrder());

    private final long address = MemorySegment.ofBuffer(buffer).address();
    private final MemorySegment polled;

    /**
     * Creates an instance without watches.
     *
     * @throws LinuxException if the user has too many
     */
    public Inotify() {
        descriptor = (int) INIT.call(O_CLOEXEC | FileCalls.O_NONBLOCK);
        try {
            wakeUp = new EventCounter();
        } catch (LinuxException e) {
            LibcFunction.close(descriptor);
            throw e;
        }
        polled = Arena.ofAuto().allocateFrom(JAVA_INT, descriptor, POLLIN, -1, POLLIN);
        wakeUp.withDescriptor(counter -> polled.setAtIndex(JAVA_INT, 2, counter));
    }

    /**
     * Watches a directory, and returns the number of its one watch.
     *
     * @throws LinuxException if it cannot be read, or the user has too many watches (ENOSPC)
     */
    public int add(HostFolder.Inode directory) {
        return add(directory, CHANGES | ONLY_DIRECTORY | EXCLUDE_UNLINKED);
    }

    /**
     * Like {@link #add}, for the writes to a file and its writers' closes, under any name or none.
     */
    public int addWrites(HostFolder.Inode file) {
        return add(file, MODIFY | CLOSE_WRITE);
    }

    /**
     * Like {@link #addWrites}, and for a change of the file's attributes or of any of its names.
     */
    public int addChanges(HostFolder.Inode file) {
        return add(file, MODIFY | ATTRIB | CLOSE_WRITE | MOVE_SELF);
    }

    private int add(HostFolder.Inode inode, int mask) {
        long path = CallBuffer.take().text(FileCalls.procPath(inode.descriptor));
        return (int) ADD.call(descriptor, path, mask);
    }

    /** Ends a watch, unless it has ended with its file. */
    public void remove(int watch) {
        REMOVE.result(descriptor, watch);
    }

    /** Waits until there is an event, {@link #wake} is called, or the time is over. */
    public void await(int millis) {
        POLL.result(polled.address(), 2, millis);
        if ((polled.getAtIndex(JAVA_INT, 3) >>> Short.SIZE & POLLIN) != 0) {
            wakeUp.withDescriptor(_ -> wakeUp.take());
        }
    }

    /** Ends the present or the next {@link #await}. */
    public void wake() {
        wakeUp.add(1);
    }

    /** Returns the queued events without waiting. If they do not end, the last is an overflow. */
    public List<Event> read() {
        List<Event> events = new ArrayList<>();
        while (readSome(events) > buffer.capacity() - LONGEST_EVENT) {
            if (events.size() > MOST_EVENTS) {
                events.add(new Event(-1, OVERFLOW, 0, ""));
                break;
            }
        }
        return events;
    }

    private long readSome(List<Event> events) {
        long bytes = READ.result(descriptor, address, buffer.capacity());
        for (int at = 0; at < bytes; ) {
            int length = buffer.getInt(at + 12);
            events.add(
                    new Event(
                            buffer.getInt(at),
                            buffer.getInt(at + 4),
                            buffer.getInt(at + 8),
                            name(at + HEADER, length)));
            at += HEADER + length;
        }
        return bytes;
    }

    private String name(int at, int paddedLength) {
        byte[] name = new byte[paddedLength];
        buffer.get(at, name);
        int length = paddedLength;
        while (length > 0 && name[length - 1] == 0) {
            length--;
        }
        return new String(name, 0, length, StandardCharsets.ISO_8859_1);
    }

    @Override
    public void close() {
        wakeUp.close();
        LibcFunction.close(descriptor);
    }
}
