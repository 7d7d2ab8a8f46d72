package io.queztl.kvm;

import io.queztl.linux.DeviceFile;
import java.lang.foreign.MemorySegment;

/**
 * KVM's requests (Linux Documentation/virt/kvm/api.rst), by the names there without {@code KVM_}.
 * Those of the device come first, then a VM's, then a vCPU's.
 */
enum Request {
    GET_API_VERSION(0x00),
    CREATE_VM(0x01),
    CHECK_EXTENSION(0x03),
    GET_VCPU_MMAP_SIZE(0x04),
    GET_SUPPORTED_CPUID(0x05, Direction.BOTH, 8),

    CREATE_VCPU(0x41),
    GET_DIRTY_LOG(0x42, Direction.TO_KERNEL, 16),
    SET_USER_MEMORY_REGION(0x46, Direction.TO_KERNEL, 32),
    SET_TSS_ADDR(0x47),
    SET_IDENTITY_MAP_ADDR(0x48, Direction.TO_KERNEL, 8),
    SET_GSI_ROUTING(0x6a, Direction.TO_KERNEL, 8),
    IRQFD(0x76, Direction.TO_KERNEL, 32),
    IOEVENTFD(0x79, Direction.TO_KERNEL, 64),
    SET_CLOCK(0x7b, Direction.TO_KERNEL, 48),
    GET_CLOCK(0x7c, Direction.FROM_KERNEL, 48),
    ENABLE_CAP(0xa3, Direction.TO_KERNEL, 104),
    SIGNAL_MSI(0xa5, Direction.TO_KERNEL, 32),
    RESET_DIRTY_RINGS(0xc7),

    RUN(0x80),
    GET_REGS(0x81, Direction.FROM_KERNEL, 144),
    SET_REGS(0x82, Direction.TO_KERNEL, 144),
    GET_SREGS(0x83, Direction.FROM_KERNEL, 312),
    SET_SREGS(0x84, Direction.TO_KERNEL, 312),
    TRANSLATE(0x85, Direction.BOTH, 24),
    INTERRUPT(0x86, Direction.TO_KERNEL, 4),
    GET_MSRS(0x88, Direction.BOTH, 8),
    SET_MSRS(0x89, Direction.TO_KERNEL, 8),
    GET_LAPIC(0x8e, Direction.FROM_KERNEL, 1024),
    SET_LAPIC(0x8f, Direction.TO_KERNEL, 1024),
    SET_CPUID2(0x90, Direction.TO_KERNEL, 8),
    GET_MP_STATE(0x98, Direction.FROM_KERNEL, 4),
    SET_MP_STATE(0x99, Direction.TO_KERNEL, 4),
    NMI(0x9a),
    SET_GUEST_DEBUG(0x9b, Direction.TO_KERNEL, 72),
    X86_SETUP_MCE(0x9c, Direction.TO_KERNEL, 8),
    GET_VCPU_EVENTS(0x9f, Direction.FROM_KERNEL, 64),
    SET_VCPU_EVENTS(0xa0, Direction.TO_KERNEL, 64),
    GET_DEBUGREGS(0xa1, Direction.FROM_KERNEL, 128),
    SET_DEBUGREGS(0xa2, Direction.TO_KERNEL, 128),
    SET_TSC_KHZ(0xa2),
    GET_TSC_KHZ(0xa3),
    GET_XSAVE(0xa4, Direction.FROM_KERNEL, 4096),
    SET_XSAVE(0xa5, Direction.TO_KERNEL, 4096),
    GET_XCRS(0xa6, Direction.FROM_KERNEL, 392),
    SET_XCRS(0xa7, Direction.TO_KERNEL, 392),
    KVMCLOCK_CTRL(0xad),
    SET_DEVICE_ATTR(0xe1, Direction.TO_KERNEL, 24),
    GET_DEVICE_ATTR(0xe2, Direction.TO_KERNEL, 24),
    HAS_DEVICE_ATTR(0xe3, Direction.TO_KERNEL, 24);

    /** Bits 31 and 30 of a request's number. */
    private static final class Direction {
        static final long TO_KERNEL = 1, FROM_KERNEL = 2, BOTH = 3;

        private Direction() {}
    }

    private static final int TYPE = 0xae;

    /** What {@code ioctl} takes. */
    final long number;

    /** Bytes of the structure that it takes or fills, without its variable part. */
    final int bytes;

    Request(int number) {
        this(number, 0, 0);
    }

    Request(int number, long direction, int bytes) {
        this.number = direction << 30 | (long) bytes << 16 | TYPE << 8 | number;
        this.bytes = bytes;
    }

    /**
     * Makes the request.
     *
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    int on(DeviceFile file, long argument) {
        return file.call("KVM_" + name(), number, argument);
    }

    /** Makes the request with a structure in native memory as its argument. */
    int on(DeviceFile file, MemorySegment argument) {
        return on(file, argument.address());
    }

    /**
     * Makes a request that gives a new descriptor.
     *
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    DeviceFile make(DeviceFile file, long argument) {
        return file.make("KVM_" + name(), number, argument);
    }

    /** Makes the request; returns its answer, or minus errno. */
    int attempt(DeviceFile file, MemorySegment argument) {
        return file.once(number, argument.address());
    }
}
