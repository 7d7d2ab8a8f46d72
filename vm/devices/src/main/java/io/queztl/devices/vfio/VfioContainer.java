package io.queztl.devices.vfio;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The address space in the host's IOMMU that all assigned devices of one VM share (Linux
 * Documentation/driver-api/vfio.rst). It holds the guest's RAM at its guest-physical addresses, and
 * nothing else.
 */
public final class VfioContainer implements AutoCloseable {
    private static final int TYPE1_V2_IOMMU = 3;
    private static final int STATUS_BYTES = 8, VIABLE = 1;
    private static final int MAP_BYTES = 32, READ_AND_WRITE = 3;
    private static final int EPERM = 1, ENOMEM = 12, EBUSY = 16;

    private final HostPci host;
    private final GuestMemory memory;
    private final Map<Integer, DeviceFile> groups = new HashMap<>();
    private final List<VfioDevice> devices = new ArrayList<>();
    private @Nullable DeviceFile container;

    /** Opens nothing yet. The memory must outlive this. */
    public VfioContainer(HostPci host, GuestMemory memory) {
        this.host = host;
        this.memory = memory;
    }

    /**
     * Opens a device, which the kernel resets. The first one pins all of the guest's RAM.
     *
     * @return the device, which is closed with this
     * @throws IOException with the end of an error message: the reason and the remedy
     */
    public HostDevice open(String address) throws IOException {
        int number = host.assignable(address).group();
        try (Arena local = Arena.ofConfined()) {
            DeviceFile group = groups.get(number);
            if (group == null) {
                group = join(number, local);
            }
            long name = local.allocateFrom(address).address();
            VfioDevice device =
                    new VfioDevice(address, VfioRequest.GROUP_GET_DEVICE_FD.make(group, name));
            devices.add(device);
            return device;
        } catch (LinuxException e) {
            throw new IOException(
                    e.errno() == EBUSY
                            ? "it is busy: another VM or program uses its IOMMU group %d; stop that first"
                                    .formatted(number)
                            : e.getMessage() + "; 'dmesg' may show the reason",
                    e);
        }
    }

    private DeviceFile join(int number, Arena local) throws IOException {
        DeviceFile group = DeviceFile.open(host.groupFile(number).toString());
        groups.put(number, group);
        MemorySegment status = VfioRequest.structure(local, STATUS_BYTES);
        VfioRequest.GROUP_GET_STATUS.on(group, status.address());
        if ((status.get(JAVA_INT, 4) & VIABLE) == 0) {
            throw new IOException(
                    "the host uses another device of its IOMMU group %d; 'queztl doctor' lists them"
                            .formatted(number));
        }
        DeviceFile file = container;
        boolean first = file == null;
        if (file == null) {
            file = DeviceFile.open(host.containerFile().toString());
            container = file;
        }
        MemorySegment descriptor = local.allocate(JAVA_INT);
        descriptor.set(JAVA_INT, 0, file.descriptor());
        VfioRequest.GROUP_SET_CONTAINER.on(group, descriptor.address());
        if (first) {
            chooseIommu(file);
            mapRam(file, local);
        }
        return group;
    }

    private static void chooseIommu(DeviceFile file) throws IOException {
        try {
            VfioRequest.SET_IOMMU.on(file, TYPE1_V2_IOMMU);
        } catch (LinuxException e) {
            throw new IOException(
                    e.errno() == EPERM
                            ? "the host's IOMMU does not isolate it; enable interrupt remapping in the host's firmware, and see 'dmesg'"
                            : e.getMessage()
                                    + "; load the module vfio_iommu_type1, and see 'dmesg'",
                    e);
        }
    }

    private void mapRam(DeviceFile file, Arena local) throws IOException {
        MemorySegment map = VfioRequest.structure(local, MAP_BYTES);
        map.set(JAVA_INT, 4, READ_AND_WRITE);
        for (RamRegion region : memory.regions()) {
            map.set(JAVA_LONG, 8, memory.ram().address() + region.ramOffset());
            map.set(JAVA_LONG, 16, region.guestPhysical());
            map.set(JAVA_LONG, 24, region.bytes());
            try {
                VfioRequest.IOMMU_MAP_DMA.on(file, map.address());
            } catch (LinuxException e) {
                if (e.errno() != ENOMEM) {
                    throw e;
                }
                throw new IOException(lockingFailure(), e);
            }
        }
    }

    private String lockingFailure() {
        long limit = host.lockedMemoryLimit();
        long mib = Math.ceilDiv(memory.ramBytes(), 1 << 20);
        return limit == Long.MAX_VALUE
                ? "the host cannot lock the guest's %dM of memory; give it less with -m, or raise 'ulimit -l'"
                        .formatted(mib)
                : "the guest's %dM of memory must be locked, and 'ulimit -l' allows %dM; raise memlock in /etc/security/limits.conf"
                        .formatted(mib, limit >> 20);
    }

    /** Releases the devices, and then the guest's RAM. */
    @Override
    public void close() {
        devices.forEach(VfioDevice::close);
        groups.values().forEach(DeviceFile::close);
        if (container != null) {
            container.close();
        }
    }
}
