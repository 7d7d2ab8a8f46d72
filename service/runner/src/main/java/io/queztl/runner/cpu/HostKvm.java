package io.queztl.runner.cpu;

import io.queztl.base.CommandException;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.files.KvmVerdict;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.BootClock;
import io.queztl.linux.Log;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.AcceleratorProvider.Finding;
import io.queztl.machine.cpu.AcceleratorProvider.Fitness;
import io.queztl.machine.cpu.Feature;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the host's KVM can run guests, and opens it. The self-test runs guests, so its
 * result is cached until the host reboots or Queztl changes.
 */
public final class HostKvm {
    private static final Path DEVICE = Path.of("/dev/kvm");

    /** How long a result that may not last, such as a timeout, spares further tests. */
    private static final Duration RETRY = Duration.ofMinutes(5);

    private final Home home;
    private final Path device;
    private final Supplier<AcceleratorProvider> provider;

    HostKvm(Home home, Path device, Supplier<AcceleratorProvider> provider) {
        this.home = home;
        this.device = device;
        this.provider = provider;
    }

    /** Returns this host's. */
    public static HostKvm of(Home home) {
        return new HostKvm(home, DEVICE, HostKvm::loadProvider);
    }

    private static AcceleratorProvider loadProvider() {
        return ServiceLoader.load(AcceleratorProvider.class).stream()
                .map(ServiceLoader.Provider::get)
                .filter(each -> each.name().equals("kvm"))
                .findFirst()
                .orElseThrow(
                        () -> new AcceleratorException("this build of Queztl has no KVM support."));
    }

    /** Returns why {@code --accel auto} does not take KVM, without a full stop; null if it does. */
    public @Nullable String trouble() {
        Finding finding = finding(true);
        return finding.fitness() == Fitness.RELIABLE
                ? null
                : finding.explanation().replaceFirst("[.]$", "");
    }

    /**
     * Returns the result of the self-test.
     *
     * @param recentWillDo whether a recent result that may not last is good enough
     */
    Finding finding(boolean recentWillDo) {
        if (!Files.exists(device)) {
            return new Finding(Fitness.UNUSABLE, false, missing());
        }
        if (!Files.isReadable(device) || !Files.isWritable(device)) {
            return new Finding(
                    Fitness.UNUSABLE,
                    false,
                    "no permission to use /dev/kvm: run 'sudo usermod -aG kvm %s' and log in again, or in a CI job 'sudo chmod a+rw /dev/kvm'."
                            .formatted(System.getProperty("user.name")));
        }
        Finding cached = cached(recentWillDo);
        if (cached != null) {
            return cached;
        }
        try {
            Finding finding = provider.get().look(portableFeatures());
            cache(finding);
            return finding;
        } catch (AcceleratorException e) {
            return new Finding(Fitness.UNUSABLE, false, String.valueOf(e.getMessage()));
        }
    }

    /** Keeps {@code --accel auto} from KVM until the host reboots. */
    public void distrust(String reason) {
        cache(new Finding(Fitness.DOUBTFUL, true, reason + "."));
    }

    private Path file() {
        return KvmVerdict.file(home);
    }

    private static String key() throws IOException {
        return BootClock.bootId() + " " + FileIdentity.ofProgram().hashCode();
    }

    /** The file has four lines: the key, the fitness, whether that lasts, and the explanation. */
    private @Nullable Finding cached(boolean recentWillDo) {
        try {
            Path file = file();
            List<String> lines = Files.readAllLines(file);
            if (lines.size() != 4 || !lines.getFirst().equals(key())) {
                return null;
            }
            boolean lasting = Boolean.parseBoolean(lines.get(2));
            return lasting
                            || recentWillDo
                                    && Files.getLastModifiedTime(file)
                                            .toInstant()
                                            .plus(RETRY)
                                            .isAfter(Instant.now())
                    ? new Finding(Fitness.valueOf(lines.get(1)), lasting, lines.get(3))
                    : null;
        } catch (IOException | CommandException | IllegalArgumentException e) {
            return null;
        }
    }

    private void cache(Finding finding) {
        try {
            Files.write(
                    file(),
                    List.of(
                            key(),
                            finding.fitness().name(),
                            String.valueOf(finding.lasting()),
                            finding.explanation().replace('\n', ' ')));
        } catch (IOException | CommandException e) {
            Log.debug(HostKvm.class, "the caching of KVM's self-test", e);
        }
    }

    private static String missing() {
        String flags;
        // The flags of the first CPU; on a large host the whole file takes long to make.
        try (Stream<String> lines =
                Files.lines(Path.of("/proc/cpuinfo"), StandardCharsets.ISO_8859_1)) {
            flags = lines.filter(line -> line.startsWith("flags")).findFirst().orElse("");
        } catch (IOException | UncheckedIOException e) {
            flags = "";
        }
        String module =
                flags.contains(" svm ") ? "kvm_amd" : flags.contains(" vmx ") ? "kvm_intel" : "";
        return module.isEmpty()
                ? "this host's CPU does not offer virtualization: if the host is a VM or a container, ask its administrator to enable nested virtualization."
                : "there is no /dev/kvm: load its module with 'sudo modprobe %s', or pass it to this container."
                        .formatted(module);
    }

    /** The software CPU's features only, so that a snapshot can be restored under it. */
    private static Set<Feature> portableFeatures() {
        return new SoftwareAccelerator().cpuModels().getLast().features();
    }

    /**
     * Opens the accelerator, whatever the self-test has found.
     *
     * @param cpus the VM's number of vCPUs
     * @throws AcceleratorException if the host refuses, with a message for the user
     */
    Accelerator open(int cpus) {
        return provider.get().open(portableFeatures(), SoftwareAccelerator::spare, cpus);
    }
}
