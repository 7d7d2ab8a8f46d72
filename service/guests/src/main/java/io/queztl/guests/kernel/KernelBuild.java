package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.AptException;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.Bundles;
import io.queztl.guests.stock.StockModules;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Builds a guest kernel: fetches the source, configures it, runs make, and stores the result in the
 * {@link KernelStore}. An interrupted build resumes when it is run again, because make compiles
 * only what is missing.
 */
public final class KernelBuild {
    private static final String LOCK = "kernel-build";

    /** Change this when the same source and options would produce a different kernel. */
    private static final String RECIPE = "1";

    private static final String BZ_IMAGE = "arch/x86/boot/bzImage";

    /**
     * Without any one of these, Queztl's guests print nothing. Checked before an hour of compiling.
     */
    private static final List<String> ESSENTIAL =
            List.of(
                    "CONFIG_PRINTK",
                    "CONFIG_BLK_DEV_INITRD",
                    "CONFIG_BINFMT_ELF",
                    "CONFIG_BINFMT_SCRIPT",
                    "CONFIG_PROC_FS",
                    "CONFIG_SYSFS",
                    "CONFIG_DEVTMPFS",
                    "CONFIG_SERIAL_8250_CONSOLE");

    private static final int SOME = 5;

    private final Request request;
    private final CacheFolder cache;
    private final KernelStore store;
    private final Home home;
    private final Consumer<String> progress;

    /**
     * What to build.
     *
     * @param name the name in the store; null to derive it from the version and fragments
     * @param fragments in addition to the default ones
     * @param config a file of extra options, or of all options if no fragments are named; null for
     *     none
     * @param source a folder with the Linux source, or null for Debian's
     * @param jobs how many compilers run in parallel
     * @param installTools install missing tools with apt
     * @param keep keep the source and object files for the next build
     */
    public record Request(
            @Nullable String name,
            Set<Fragment> fragments,
            @Nullable Path config,
            @Nullable Path source,
            int jobs,
            boolean installTools,
            boolean keep) {
        /** Returns the requested options, before the source's defaults are applied. */
        public KernelConfig options() {
            boolean whole = config != null && fragments.isEmpty();
            KernelConfig options =
                    whole ? new KernelConfig() : KernelConfig.of(Fragment.with(fragments));
            if (config != null) {
                options.add(config);
            }
            return options;
        }
    }

    /**
     * @param progress receives a line for each slow step
     */
    public KernelBuild(
            Request request,
            CacheFolder cache,
            KernelStore store,
            Home home,
            Consumer<String> progress) {
        this.request = request;
        this.cache = cache;
        this.store = store;
        this.home = home;
        this.progress = progress;
    }

    /**
     * Builds the kernel, unless the store has one from the same source and options.
     *
     * @throws CommandException if the host lacks something, or the options are invalid
     */
    public OwnKernel run() throws IOException {
        if (request.name() != null) {
            KernelStore.checkName(request.name());
        }
        KernelConfig options = request.options();
        return cache.locked(LOCK, progress, () -> build(options));
    }

    private OwnKernel build(KernelConfig options) throws IOException {
        Path folder = request.source();
        if (folder != null) {
            return make(KernelSource.of(folder, cache), options, "");
        }
        try (DebianSource debian = new DebianSource(cache, AptSources.of(home), progress)) {
            String made = made(debian.version(), options);
            for (OwnKernel there : store.all()) {
                if (there.made().equals(made)) {
                    progress.accept("%s is up to date".formatted(there.name()));
                    return there;
                }
            }
            new BuildTools(home).require(request.installTools(), progress);
            OwnKernel kernel = make(debian.fetch(), options, made);
            if (!request.keep()) {
                progress.accept("deleting the source");
                debian.delete();
            }
            return kernel;
        } catch (AptException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot fetch the Linux source: %s, %s, or name a source folder with --source."
                            .formatted(
                                    AptException.describe(e),
                                    Bundles.advice(home, "kernel-source")),
                    e);
        }
    }

    /** Returns a hash of the source version and the options. */
    private static String made(String version, KernelConfig options) {
        return Sha256.hex(RECIPE + "\n" + version + "\n" + options);
    }

    private OwnKernel make(KernelSource source, KernelConfig options, String made)
            throws IOException {
        new BuildTools(home).require(request.installTools(), progress);
        Make make = new Make(source, home, request.jobs(), progress);
        Path objects = source.objects();
        KernelConfig found = configure(make, objects, options);
        progress.accept("compiling, which takes from minutes to an hour");
        if (found.value("CONFIG_DEBUG_INFO").equals(KernelConfig.YES)) {
            make.run("bzImage", make.prefixes());
        } else {
            make.run("bzImage");
        }
        String release = Files.readString(objects.resolve("include/config/kernel.release")).strip();
        return store.put(
                request.name() == null ? name(release) : request.name(),
                release,
                made,
                folder -> {
                    Files.copy(objects.resolve("vmlinux"), folder.resolve(OwnKernel.KERNEL));
                    Files.copy(objects.resolve(BZ_IMAGE), folder.resolve("bzImage"));
                    Files.copy(objects.resolve("System.map"), folder.resolve("System.map"));
                    Files.copy(objects.resolve(".config"), folder.resolve(OwnKernel.CONFIG));
                    Files.writeString(
                            folder.resolve(OwnKernel.SIZES), OptionSizes.report(source, home));
                    StockModules.allBuiltIn(
                            folder, Files.readAllLines(objects.resolve("modules.builtin")));
                });
    }

    /** Derives a name from the source version and the non-default fragments. */
    private String name(String release) {
        StringBuilder name = new StringBuilder(release.replace("-queztl", ""));
        request.fragments().stream()
                .filter(fragment -> !Fragment.with(Set.of()).contains(fragment))
                .forEach(fragment -> name.append('-').append(fragment));
        return name.append(request.config() == null ? "" : "-custom").toString();
    }

    /**
     * Completes the configuration with the source's own tools; options that are not named are off.
     */
    private KernelConfig configure(Make make, Path objects, KernelConfig options)
            throws IOException {
        Path requested = Files.createDirectories(objects).resolve("queztl.options");
        Files.writeString(requested, options.toString());
        make.run("KCONFIG_ALLCONFIG=" + requested, "allnoconfig");
        KernelConfig found = new KernelConfig();
        found.add(objects.resolve(".config"));
        for (String option : ESSENTIAL) {
            if (found.value(option).equals(KernelConfig.NO)) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "the configuration lacks %s, which every guest needs; add it, or use"
                                        .formatted(option)
                                + " --fragment base to add all required options.");
            }
        }
        List<String> missing = options.missingIn(found);
        if (!missing.isEmpty()) {
            String names =
                    missing.stream().limit(SOME).collect(Collectors.joining(", "))
                            + (missing.size() > SOME
                                    ? " and %d more".formatted(missing.size() - SOME)
                                    : "");
            progress.accept("ignoring options that this source does not have: " + names);
        }
        if (found.modules() > 0) {
            progress.accept(
                    "ignoring %d modules, which guests do not load".formatted(found.modules()));
        }
        return found;
    }
}
