package io.queztl.devices.virtio.gpu;

/** A request that the device refuses with an error response. It has no stack trace. */
final class GpuException extends Exception {
    private static final long serialVersionUID = 1L;

    private final int response;

    /**
     * @param response an error of {@link GpuLayout}
     */
    GpuException(int response, String message) {
        super(message, null, false, false);
        this.response = response;
    }

    /** Returns one for a parameter that is out of range. */
    static GpuException invalid(String message) {
        return new GpuException(GpuLayout.INVALID_PARAMETER, message);
    }

    int response() {
        return response;
    }
}
