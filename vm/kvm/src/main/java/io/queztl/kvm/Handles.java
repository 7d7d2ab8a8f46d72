package io.queztl.kvm;

import io.queztl.linux.DeviceFile;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;

/** What a VM has of the kernel; the last that was made is the first to go. */
final class Handles implements AutoCloseable {
    /** For what lives as long as the VM. */
    final Arena arena = Arena.ofShared();

    private final List<DeviceFile> files = new ArrayList<>();

    /**
     * Makes a request that gives a new descriptor.
     *
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    DeviceFile make(Request request, DeviceFile of, long argument) {
        DeviceFile file = request.make(of, argument);
        files.add(file);
        return file;
    }

    @Override
    public void close() {
        arena.close();
        files.reversed().forEach(DeviceFile::close);
    }
}
