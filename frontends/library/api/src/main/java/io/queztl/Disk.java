package io.queztl;

import java.nio.file.Path;

public final class Disk {
    private Disk() {}

    public static native Disk of(Path image, DiskFormat format);

    public static native Disk rbd(String image);

    public native Disk readOnly();

    public native Disk discardWrites();

    public native Disk writeThrough();

    public native Disk serial(String text);

    public static native Disk create(Path image, DiskFormat format, MiB size);
}
