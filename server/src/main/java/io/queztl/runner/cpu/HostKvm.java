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
 * KVM, where the host has one that runs guests. To find that out takes a guest; what came out is
 * kept in the cache until the host starts anew.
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
                .orElseThrow(() -> new AcceleratorException("this Queztl was built without it."));
    }

    /** Whether guests run there: after the first time, a look at two files. */
    static boolean usable(CacheFolder cache) {
        return trouble(cache).isEmpty();
    }

    /** Why guests do not run there, and what to do, as the end of a sentence; empty if they do. */
    public static String trouble(CacheFolder cache) {
        if (!Files.exists(DEVICE)) {
            return missing();
        }
        if (!Files.isReadable(DEVICE) || !Files.isWritable(DEVICE)) {
            return "you may not use /dev/kvm: 'sudo usermod -aG kvm %s', and a new login, let you"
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
            // And it is asked again next time.
            return String.valueOf(e.getMessage()).replaceFirst("[.]$", "");
        }
    }

    private static String missing() {
        String flags = read(Path.of("/proc/cpuinfo"));
        String module =
                flags.contains(" svm ") ? "kvm_amd" : flags.contains(" vmx ") ? "kvm_intel" : "";
        return module.isEmpty()
                ? "this host's CPU does not offer virtualization: if the host is a VM or a"
                        + " container, whoever runs it could let it have that"
                : "there is no /dev/kvm: 'sudo modprobe %s' loads what is missing"
                        .formatted(module);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            return "";
        }
    }

    /**
     * Makes the accelerator.
     *
     * @param cpus how many the VM is to have
     * @throws AcceleratorException if guests cannot run there, with a sentence for the user
     */
    static Accelerator open(CacheFolder cache, int cpus) {
        String trouble = trouble(cache);
        if (!trouble.isEmpty()) {
            throw new AcceleratorException(trouble + ".");
        }
        // A guest can go on under the software CPU, too.
        return provider()
                .open(
                        new SoftwareAccelerator().cpuModels().getLast().features(),
                        SoftwareAccelerator::spare,
                        cpus);
    }
}
