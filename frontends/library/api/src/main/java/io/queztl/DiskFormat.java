package io.queztl;

public enum DiskFormat {
    RAW,
    QCOW2
}
