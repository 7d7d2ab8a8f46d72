package io.queztl.devices.virtio.gpu;

/**
 * The numbers of the VirtIO GPU (VirtIO 1.2, 5.7). Requests and responses start with a header:
 *
 * <pre>
 *   type [4]  flags [4]  fence [8]  context [4]  ring [1]  padding [3]
 * </pre>
 */
final class GpuLayout {
    static final long F_EDID = 1L << 1;

    /** VIRGL, RESOURCE_BLOB and CONTEXT_INIT: Linux submits nothing without the first. */
    static final long F_CONTEXTS = 1L | 1L << 3 | 1L << 4;

    static final int CONTROL_QUEUE = 0;

    // The configuration space
    static final int EVENTS_READ = 0;
    static final int EVENTS_CLEAR = 4;
    static final int SCANOUTS = 8;
    static final int CAPSETS = 12;
    static final int CONFIG_BYTES = 16;
    static final int EVENT_DISPLAY = 1;

    static final int HEADER_BYTES = 24;
    static final int FLAG_FENCE = 1;
    static final int FLAG_RING = 2;

    // Requests
    static final int GET_DISPLAY_INFO = 0x100;
    static final int CREATE_2D = 0x101;
    static final int UNREF = 0x102;
    static final int SET_SCANOUT = 0x103;
    static final int FLUSH = 0x104;
    static final int TRANSFER_TO_HOST_2D = 0x105;
    static final int ATTACH_BACKING = 0x106;
    static final int DETACH_BACKING = 0x107;
    static final int GET_CAPSET_INFO = 0x108;
    static final int GET_CAPSET = 0x109;
    static final int GET_EDID = 0x10a;
    static final int CREATE_BLOB = 0x10c;
    static final int CREATE_CONTEXT = 0x200;
    static final int DESTROY_CONTEXT = 0x201;
    static final int CONTEXT_ATTACH = 0x202;
    static final int CONTEXT_DETACH = 0x203;
    static final int SUBMIT = 0x207;
    static final int UPDATE_CURSOR = 0x300;
    static final int MOVE_CURSOR = 0x301;

    // Responses
    static final int OK = 0x1100;
    static final int OK_DISPLAY_INFO = 0x1101;
    static final int OK_CAPSET_INFO = 0x1102;
    static final int OK_CAPSET = 0x1103;
    static final int OK_EDID = 0x1104;
    static final int UNSPECIFIED = 0x1200;
    static final int OUT_OF_MEMORY = 0x1201;
    static final int INVALID_SCANOUT = 0x1202;
    static final int INVALID_RESOURCE = 0x1203;
    static final int INVALID_CONTEXT = 0x1204;
    static final int INVALID_PARAMETER = 0x1205;

    /** The kind of blob whose memory is the guest's. */
    static final int BLOB_IN_GUEST = 1;

    /** Id, highest version, size and padding, 4 bytes each. */
    static final int CAPSET_INFO_BYTES = 16;

    /** Of each of 16 scanouts: x, y, width, height, enabled and flags, 4 bytes each. */
    static final int DISPLAY_INFO_BYTES = 16 * 24;

    /** Size [4], padding [4], and room for 1,024 bytes. */
    static final int EDID_BYTES = 8 + 1024;

    /** A piece of backing: address [8], length [4], padding [4]. */
    static final int ENTRY_BYTES = 16;

    /** The side of a cursor, in pixels. */
    static final int CURSOR_SIDE = 64;

    private GpuLayout() {}
}
