package io.queztl.gpu.opencl;

/** The statuses of replies: OpenCL's error codes, and one of the protocol's own. */
final class Status {
    static final int SUCCESS = 0;

    /** A build must be repeated with the files that the reply names. */
    static final int FILES_NEEDED = 1;

    static final int ALLOCATION_FAILURE = -4;
    static final int OUT_OF_RESOURCES = -5;
    static final int OUT_OF_HOST_MEMORY = -6;
    static final int BUILD_FAILURE = -11;
    static final int INVALID_VALUE = -30;
    static final int INVALID_BUFFER = -38;
    static final int INVALID_BINARY = -42;
    static final int INVALID_OPTIONS = -43;
    static final int INVALID_PROGRAM = -44;
    static final int INVALID_KERNEL = -48;
    static final int INVALID_ARGUMENTS = -52;
    static final int INVALID_DIMENSION = -53;
    static final int INVALID_OPERATION = -59;
    static final int INVALID_SIZE = -61;

    private Status() {}
}
