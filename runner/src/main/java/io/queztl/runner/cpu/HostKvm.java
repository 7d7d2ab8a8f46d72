package io.queztl.runner.cpu;

import io.queztl.base.files.CacheFolder;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.AcceleratorProvider.Finding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ServiceLoader;

/**
 * Finds out whether the host's KVM can run guests, and opens it. The probe runs a guest, so its
 * result is cached until the host reboots.
 */
public final class HostKvm {
    private static final Path DEVICE = Path.of("/dev/kvm");
    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

    private HostKvm() {}

    private static AcceleratorProvider provider() {
        return ServiceLoader.load(AcceleratorProvider.class).stream()
                .map(ServiceLoader.Provider::get)
                .filter(each -> each.name().equals("kvm"))
                .findFirst()
                .orElseThrow(
                        () -> new AcceleratorException("this build of Queztl has no KVM support."));
    }

    /** Whether KVM can run guests. After the first call, this only reads two files. */
    static boolean usable(CacheFolder cache) {
        return trouble(cache).isEmpty();
    }

    /** Returns why KVM cannot run guests and what to do, without a full stop; empty if it can. */
    public static String trouble(CacheFolder cache) {
        if (!Files.exists(DEVICE)) {
            return missing();
        }
        if (!Files.isReadable(DEVICE) || !Files.isWritable(DEVICE)) {
            return "no permission to use /dev/kvm: run 'sudo usermod -aG kvm %s' and log in again"
                    .formatted(System.getProperty("user.name"));
        }
        Path remembered = cache.folder("").resolve("kvm");
        String boot = read(BOOT).strip() + ": ";
        String known = read(remembered);
        if (boot.length() > 2 && known.startsWith(boot)) {
            return known.substring(boot.length());
        }
        try {
            Finding finding = provider().look();
            String trouble = finding.usable() ? "" : finding.explanation().replaceFirst("[.]$", "");
            if (finding.lasting()) {
                Files.writeString(remembered, boot + trouble);
            }
            return trouble;
        } catch (AcceleratorException | IOException e) {
            // Not cached: the next call probes again.
            return String.valueOf(e.getMessage()).replaceFirst("[.]$", "");
        }
    }

    private static String missing() {
        String flags = read(Path.of("/proc/cpuinfo"));
        String module =
                flags.contains(" svm ") ? "kvm_amd" : flags.contains(" vmx ") ? "kvm_intel" : "";
        return module.isEmpty()
                ? "this host's CPU does not offer virtualization: if the host is a VM or a"
                        + " container, ask its administrator to enable nested virtualization"
                : "there is no /dev/kvm: load its module with 'sudo modprobe %s'".formatted(module);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            return "";
        }
    }

    /**
     * Opens the accelerator.
     *
     * @param cpus the VM's number of vCPUs
     * @throws AcceleratorException if KVM cannot run guests, with a message for the user
     */
    static Accelerator open(CacheFolder cache, int cpus) {
        String trouble = trouble(cache);
        if (!trouble.isEmpty()) {
            throw new AcceleratorException(trouble + ".");
        }
        // The software CPU's features only, so that a snapshot can be restored under it.
        return provider()
                .open(
                        new SoftwareAccelerator().cpuModels().getLast().features(),
                        SoftwareAccelerator::spare,
                        cpus);
    }
}
