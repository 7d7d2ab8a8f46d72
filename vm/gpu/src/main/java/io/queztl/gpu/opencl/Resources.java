package io.queztl.gpu.opencl;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The buffers and programs of a session, by their handles. One thread uses it at a time, because a
 * session has one request at a time.
 */
final class Resources {
    /** The heap that an object counts for, which limits their number. */
    private static final int OBJECT_BYTES = 1024;

    private final Device local;
    private final Lenders lenders;
    private final Budget memory;
    private final Budget heap;
    private final SortedMap<Integer, Device.Buffer> buffers = new TreeMap<>();
    private final SortedMap<Integer, byte[]> executables = new TreeMap<>();

    /** A restored program is loaded at its next use. */
    private final Map<Integer, Device.Module> modules = new HashMap<>();

    private Device device;
    private int last;

    Resources(Device device, Lenders lenders, Budget memory, Budget heap) {
        this.device = device;
        local = device;
        this.lenders = lenders;
        this.memory = memory;
        this.heap = heap;
    }

    Device device() {
        return device;
    }

    /** The node whose device the session uses; empty for the VM's own. */
    String node() {
        return device instanceof RemoteDevice remote ? remote.node : "";
    }

    /** Chooses the device by its number, before anything is on it. */
    void choose(int number) {
        try {
            List<String> nodes = number == 0 ? List.of() : lenders.nodes();
            Refusal.require(number >= 0 && number <= nodes.size(), Status.INVALID_VALUE);
            choose(number == 0 ? "" : nodes.get(number - 1));
        } catch (IOException e) {
            throw new Refusal(Status.OUT_OF_RESOURCES, String.valueOf(e.getMessage()));
        }
    }

    void choose(String node) {
        Refusal.require(
                device == local && buffers.isEmpty() && executables.isEmpty(),
                Status.INVALID_OPERATION);
        device = node.isEmpty() ? local : new RemoteDevice(node, local, lenders);
    }

    /** Returns a handle that is not in use. */
    int nextHandle() {
        do {
            last = last == Integer.MAX_VALUE ? 1 : last + 1;
        } while (buffers.containsKey(last) || executables.containsKey(last));
        return last;
    }

    Device.Buffer allocate(int handle, long size, long address) {
        Refusal.require(size > 0 && !buffers.containsKey(handle), Status.INVALID_SIZE);
        memory.take(size);
        try {
            heap.take(OBJECT_BYTES);
            try {
                Device.Buffer buffer = device.allocate(size, address);
                buffers.put(handle, buffer);
                return buffer;
            } catch (Refusal e) {
                heap.give(OBJECT_BYTES);
                throw e;
            }
        } catch (Refusal e) {
            memory.give(size);
            throw e;
        }
    }

    /** Returns a buffer that has this range. */
    Device.Buffer buffer(int handle, long offset, long size) {
        Device.Buffer buffer = buffers.get(handle);
        if (buffer == null) {
            throw new Refusal(Status.INVALID_BUFFER, "");
        }
        Refusal.require(
                offset >= 0 && size >= 0 && size <= buffer.size() - offset, Status.INVALID_VALUE);
        return buffer;
    }

    void free(int handle) {
        Device.Buffer buffer = buffer(handle, 0, 0);
        buffers.remove(handle);
        buffer.free();
        memory.give(buffer.size());
        heap.give(OBJECT_BYTES);
    }

    void addProgram(int handle, byte[] code) {
        Refusal.require(!executables.containsKey(handle), Status.INVALID_PROGRAM);
        heap.take(cost(code));
        executables.put(handle, code);
    }

    Device.Module module(int handle) {
        byte[] code = executable(handle);
        return modules.computeIfAbsent(handle, _ -> device.load(code));
    }

    void removeProgram(int handle) {
        heap.give(cost(executable(handle)));
        executables.remove(handle);
        Device.Module module = modules.remove(handle);
        if (module != null) {
            module.unload();
        }
    }

    /** A loaded program takes several times the size of its code. */
    private static long cost(byte[] code) {
        return 16L * OBJECT_BYTES + 4L * code.length;
    }

    private byte[] executable(int handle) {
        byte[] code = executables.get(handle);
        if (code == null) {
            throw new Refusal(Status.INVALID_PROGRAM, "");
        }
        return code;
    }

    SortedMap<Integer, Device.Buffer> buffers() {
        return buffers;
    }

    SortedMap<Integer, byte[]> executables() {
        return executables;
    }

    void freeAll() {
        if (device != local) {
            device.close();
        }
        List.copyOf(buffers.keySet()).forEach(this::free);
        List.copyOf(executables.keySet()).forEach(this::removeProgram);
    }
}
