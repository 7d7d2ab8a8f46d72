package io.queztl.devices.virtio.gpu;

import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.memory.GuestMemory;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** A compute service whose sessions return what they are sent, unless the test holds them. */
final class EchoService implements ComputeService {
    private static final int MAX_SESSIONS = 4;
    private static final int MAX_BYTES = 1 << 16;

    private final Map<Integer, ByteBuffer> sessions = new HashMap<>();
    private final Map<Integer, Runnable> listeners = new ConcurrentHashMap<>();
    private int last;
    private volatile boolean held;

    synchronized int sessions() {
        return sessions.size();
    }

    @Override
    public synchronized int open() {
        if (sessions.size() == MAX_SESSIONS) {
            return 0;
        }
        sessions.put(++last, ByteBuffer.allocate(MAX_BYTES));
        return last;
    }

    @Override
    public void listen(int session, Runnable ready) {
        listeners.put(session, ready);
    }

    @Override
    public synchronized long send(int session, MemorySegment bytes) {
        ByteBuffer buffer = sessions.get(session);
        if (buffer == null) {
            return ENDED;
        }
        long count = Math.min(buffer.remaining(), bytes.byteSize());
        buffer.put(bytes.asSlice(0, count).toArray(GuestMemory.I8));
        return count;
    }

    @Override
    public synchronized long receive(int session, MemorySegment room) {
        ByteBuffer buffer = sessions.get(session);
        if (buffer == null) {
            return ENDED;
        }
        byte[] bytes = new byte[held ? 0 : (int) Math.min(buffer.position(), room.byteSize())];
        buffer.flip().get(bytes).compact();
        room.copyFrom(MemorySegment.ofArray(bytes));
        return bytes.length;
    }

    @Override
    public synchronized void end(int session) {
        sessions.remove(session);
    }

    @Override
    public void endAll() {
        synchronized (this) {
            sessions.clear();
        }
        listeners.values().forEach(Runnable::run);
    }

    @Override
    public void hold(Object holder) {
        held = true;
    }

    @Override
    public boolean awaitRest(long nanos) {
        return true;
    }

    @Override
    public void release(Object holder) {
        held = false;
        listeners.values().forEach(Runnable::run);
    }

    @Override
    public void save(OutputStream out) {
        throw new UnsupportedOperationException("devices do not save the service");
    }

    @Override
    public void load(InputStream in) {
        throw new UnsupportedOperationException("devices do not load the service");
    }

    @Override
    public Usage usage() {
        return new Usage(0, 0, 0, 0);
    }

    @Override
    public void close() {}
}
