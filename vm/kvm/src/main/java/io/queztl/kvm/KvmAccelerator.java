package io.queztl.kvm;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.SpareCpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The accelerator of Linux hosts: guest code runs on the host's CPU, under KVM. */
final class KvmAccelerator implements Accelerator {
    static final String NAME = "kvm";

    private static final String DEVICE = "/dev/kvm";

    /** From so much memory on written pages are noted in rings: its bitmap would have 512 KiB. */
    private static final long LARGE = 16L << 30;

    private final long ringsFrom;
    private final Cpuid cpuid;
    private final List<CpuModel> models;
    private final @Nullable SpareCpu spare;

    /**
     * Queries KVM's capabilities.
     *
     * @param portable the most features that guests are offered, so that they can be restored under
     *     another accelerator
     * @param spare runs instructions that KVM does not support; null if there is none
     * @throws LinuxException if there is no KVM, or this user may not use it
     */
    KvmAccelerator(Set<Feature> portable, @Nullable SpareCpu spare) {
        this(portable, spare, LARGE);
    }

    /**
     * Creates an accelerator that uses {@link DirtyRings} for VMs with at least {@code ringsFrom}
     * bytes of memory.
     */
    KvmAccelerator(Set<Feature> portable, @Nullable SpareCpu spare, long ringsFrom) {
        this.ringsFrom = ringsFrom;
        this.spare = spare;
        try (DeviceFile kvm = DeviceFile.open(DEVICE)) {
            cpuid = new Cpuid(kvm);
        }
        Set<Feature> features = EnumSet.copyOf(portable);
        features.retainAll(cpuid.features());
        models = CpuModel.of(features, cpuid.identity());
    }

    /**
     * Looks whether it can make a VM now.
     *
     * @throws io.queztl.machine.cpu.AcceleratorException if not
     */
    static void check(int cpus) {
        try (DeviceFile kvm = DeviceFile.open(DEVICE)) {
            int most = Request.CHECK_EXTENSION.on(kvm, Capability.MAX_VCPUS);
            if (cpus > most) {
                throw Refusal.tooMany(cpus, most);
            }
            Request.CREATE_VM.make(kvm, 0).close();
        } catch (LinuxException e) {
            throw Refusal.of(e);
        }
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public List<CpuModel> cpuModels() {
        return models;
    }

    @Override
    public CpuModel cpuModel(String name) {
        return CpuModelName.resolve(
                name, CpuModelName.isHost(name) ? List.of(cpuid.hostModel()) : models, false);
    }

    @Override
    public Set<Feature> supportedFeatures() {
        return cpuid.features();
    }

    @Override
    public CpuIdentity hardware() {
        return cpuid.identity();
    }

    @Override
    public boolean supportsTscHertz(long hertz) {
        try (DeviceFile kvm = DeviceFile.open(DEVICE);
                DeviceFile vm = Request.CREATE_VM.make(kvm, 0);
                DeviceFile vcpu = Request.CREATE_VCPU.make(vm, 0)) {
            return GuestTime.setFrequency(vm, vcpu, hertz / 1000);
        } catch (LinuxException e) {
            throw Refusal.of(e);
        }
    }

    @Override
    public VmCpus create(VmParameters parameters) {
        if (!cpuid.features().containsAll(parameters.cpuModel().features())) {
            throw new IllegalArgumentException("KVM lacks features of " + parameters.cpuModel());
        }
        if (parameters.nodes() != 1) {
            throw new IllegalArgumentException("KVM runs no VM with NUMA nodes");
        }
        Handles handles = new Handles();
        try (DeviceFile kvm = DeviceFile.open(DEVICE)) {
            boolean large = parameters.memory().ramBytes() >= ringsFrom;
            return new KvmCpus(kvm, cpuid, parameters, handles, spare, large);
        } catch (LinuxException e) {
            handles.close();
            throw Refusal.of(e);
        } catch (RuntimeException e) {
            handles.close();
            throw e;
        }
    }
}
