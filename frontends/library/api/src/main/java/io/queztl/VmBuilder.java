package io.queztl;

import java.nio.file.Path;

public final class VmBuilder {
    private VmBuilder() {}

    public native VmBuilder image(String name);

    public native VmBuilder command(String... words);

    public native VmBuilder cpus(int count);

    public native VmBuilder memory(MiB amount);

    public native VmBuilder publish(int hostPort, int guestPort);

    public native VmBuilder publish(int guestPort);

    public native VmBuilder environment(String name, String value);

    public native VmBuilder volume(Path folder, String path);

    public native VmBuilder readOnlyVolume(Path folder, String path);

    public native VmBuilder disk(Path image, DiskFormat format);

    public native VmBuilder readOnlyDisk(Path image, DiskFormat format);

    public native VmBuilder network(String network);

    public native VmBuilder name(String wanted);

    public native VmBuilder terminal();

    public native VmBuilder limits(String text);

    public native VmBuilder resizableTo(int mostCpus, MiB mostMemory);

    public native VmBuilder hostName(String wanted);

    public native VmBuilder user(String name);

    public native VmBuilder workingFolder(String path);

    public native VmBuilder kernel(Path file);

    public native VmBuilder initrd(Path file);

    public native VmBuilder kernelOptions(String text);

    public native Vm build();
}
