package io.queztl;

import java.util.List;
import java.util.Map;

public final class VmHost {
    private VmHost() {}

    public static native VmHost local();

    public static native VmHost of(Map<String, String> environment);

    public native VmBuilder builder();

    public native Vm restore(String snapshot);

    public native void deleteSnapshot(String snapshot);

    public native Network createNetwork(String name);

    public native void deleteNetwork(String name);

    public native List<ClusterNode> nodes();

    public native Vm attach(String vm);

    public native Vm fromDescription(String json);
}
