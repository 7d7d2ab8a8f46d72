package io.queztl;

/** The format of a disk image. It is always stated, never guessed from the file's content. */
public enum DiskFormat {
    /** The disk's bytes, in order. */
    RAW,
    /** QEMU's format. */
    QCOW2
}
