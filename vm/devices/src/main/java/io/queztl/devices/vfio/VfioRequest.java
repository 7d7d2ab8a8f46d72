package io.queztl.devices.vfio;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** VFIO's requests (Linux include/uapi/linux/vfio.h), by the names there without {@code VFIO_}. */
enum VfioRequest {
    SET_IOMMU(2),
    GROUP_GET_STATUS(3),
    GROUP_SET_CONTAINER(4),
    GROUP_GET_DEVICE_FD(6),
    DEVICE_GET_REGION_INFO(8),
    DEVICE_GET_IRQ_INFO(9),
    DEVICE_SET_IRQS(10),
    DEVICE_RESET(11),
    IOMMU_MAP_DMA(13);

    private static final int BASE = ';' << 8 | 100;

    private final long number;

    VfioRequest(int offset) {
        number = BASE + offset;
    }

    /** Allocates a request's structure, which begins with its own size. */
    static MemorySegment structure(Arena arena, int bytes) {
        MemorySegment structure = arena.allocate(bytes, 8);
        structure.set(JAVA_INT, 0, bytes);
        return structure;
    }

    /**
     * Makes the request with a number or an address.
     *
     * @throws io.queztl.linux.LinuxException when the kernel refuses
     */
    void on(DeviceFile file, long argument) {
        int _ = file.call("VFIO_" + name(), number, argument);
    }

    /**
     * Makes a request that returns a new descriptor.
     *
     * @throws io.queztl.linux.LinuxException when the kernel refuses
     */
    DeviceFile make(DeviceFile file, long argument) {
        return file.make("VFIO_" + name(), number, argument);
    }

    /** Makes the request, and returns whether it succeeded. */
    boolean attempt(DeviceFile file, MemorySegment argument) {
        return file.once(number, argument.address()) == 0;
    }
}
