package io.queztl;

import java.nio.file.Path;

public final class VmBuilder {
    private VmBuilder() {}

    public native VmBuilder image(String name);

    public native VmBuilder command(String... arguments);

    public native VmBuilder environment(String name, String value);

    public native VmBuilder hostName(String name);

    public native VmBuilder user(String name);

    public native VmBuilder workingFolder(String path);

    public native VmBuilder kernel(Path file);

    public native VmBuilder initrd(Path file);

    public native VmBuilder kernelOptions(String text);

    public native VmBuilder terminal();

    public native VmBuilder healthCheck(HealthCheck check);

    public native VmBuilder restartPolicy(RestartPolicy policy);

    public native VmBuilder name(String name);

    public native VmBuilder cpus(int count);

    public native VmBuilder memory(MiB amount);

    public native VmBuilder resizableTo(int maxCpus, MiB maxMemory);

    public native VmBuilder accelerator(Accelerator accelerator);

    public native VmBuilder limits(String text);

    public native VmBuilder screen(int width, int height);

    public native VmBuilder gpu(Gpu gpu);

    public native VmBuilder vfio(String address);

    public native VmBuilder volume(Path folder, String path);

    public native VmBuilder readOnlyVolume(Path folder, String path);

    public native VmBuilder disk(Disk disk);

    public native VmBuilder disk(Path image, DiskFormat format);

    public native VmBuilder readOnlyDisk(Path image, DiskFormat format);

    public native VmBuilder publish(int hostPort, int guestPort);

    public native VmBuilder publish(int guestPort);

    public native VmBuilder network(Network network);

    public native VmBuilder network(String network);

    public native VmBuilder tap(Tap tap);

    public native VmBuilder noNetwork();

    public native Vm build();

    public native VmBuilder kernelModules(Path folder);
}
