package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.stock.AptException;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.StockModules;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Builds a kernel for guests: fetches the source, sets its options, has make compile it, and puts
 * what comes out into the {@link KernelStore}. One that is ended goes on when it is asked for
 * again, since make compiles only what is not there yet.
 */
public final class KernelBuild {
    private static final String LOCK = "kernel-build";

    /** Differs from version to version if the same source and options make another kernel. */
    private static final String RECIPE = "1";

    private static final String BZ_IMAGE = "arch/x86/boot/bzImage";

    /** Without one of these no guest of ours says a word: better to know before an hour's work. */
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

    private final Order order;
    private final CacheFolder cache;
    private final KernelStore store;
    private final Home home;
    private final Consumer<String> progress;

    /**
     * What is to be built.
     *
     * @param name in the store; null for the version and the fragments
     * @param fragments beyond the usual ones
     * @param config a file of further options, or of all if no fragments are named; null for none
     * @param source a folder with Linux's source, null for Debian's
     * @param jobs how many compilers run at the same time
     * @param installTools have apt install what is missing
     * @param keep leave source and object files for another build
     */
    public record Order(
            @Nullable String name,
            Set<Fragment> fragments,
            @Nullable Path config,
            @Nullable Path source,
            int jobs,
            boolean installTools,
            boolean keep) {
        /** Its configuration, as far as it is known without the source. */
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
     * @param home of the node: where tools and apt's sources are
     * @param progress told what takes long, a line each
     */
    public KernelBuild(
            Order order,
            CacheFolder cache,
            KernelStore store,
            Home home,
            Consumer<String> progress) {
        this.order = order;
        this.cache = cache;
        this.store = store;
        this.home = home;
        this.progress = progress;
    }

    /**
     * Does it, unless a kernel of the same source and options is there.
     *
     * @throws CommandException if the host lacks something, or the options make no kernel
     */
    public OwnKernel run() throws IOException {
        if (order.name() != null) {
            KernelStore.checkName(order.name());
        }
        KernelConfig options = order.options();
        return cache.locked(LOCK, progress, () -> build(options));
    }

    private OwnKernel build(KernelConfig options) throws IOException {
        Path folder = order.source();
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
            new BuildTools(home).require(order.installTools(), progress);
            OwnKernel kernel = make(debian.fetch(), options, made);
            if (!order.keep()) {
                progress.accept("deleting the source");
                debian.delete();
            }
            return kernel;
        } catch (AptException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "Linux's source cannot be fetched: %s, or name a folder with it by --source."
                            .formatted(AptException.sentence(e)),
                    e);
        }
    }

    /** Differs if the source or the options do. */
    private static String made(String version, KernelConfig options) {
        try {
            String all = RECIPE + "\n" + version + "\n" + options;
            byte[] sum =
                    MessageDigest.getInstance("SHA-256")
                            .digest(all.getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(sum);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private OwnKernel make(KernelSource source, KernelConfig options, String made)
            throws IOException {
        new BuildTools(home).require(order.installTools(), progress);
        Make make = new Make(source, home, order.jobs(), progress);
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
                order.name() == null ? name(release) : order.name(),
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

    /** The source's version and what is unusual about it. */
    private String name(String release) {
        StringBuilder name = new StringBuilder(release.replace("-queztl", ""));
        order.fragments().stream()
                .filter(fragment -> !Fragment.with(Set.of()).contains(fragment))
                .forEach(fragment -> name.append('-').append(fragment));
        return name.append(order.config() == null ? "" : "-custom").toString();
    }

    /** Has the source's own tools complete the options: what is not named is off. */
    private KernelConfig configure(Make make, Path objects, KernelConfig options)
            throws IOException {
        Path wanted = Files.createDirectories(objects).resolve("queztl.options");
        Files.writeString(wanted, options.toString());
        make.run("KCONFIG_ALLCONFIG=" + wanted, "allnoconfig");
        KernelConfig found = new KernelConfig();
        found.add(objects.resolve(".config"));
        for (String option : ESSENTIAL) {
            if (found.value(option).equals(KernelConfig.NO)) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "the configuration is without %s, which every guest needs; add it, or let"
                                        .formatted(option)
                                + " --fragment base add all such.");
            }
        }
        List<String> missing = options.missingIn(found);
        if (!missing.isEmpty()) {
            String names =
                    missing.stream().limit(SOME).collect(Collectors.joining(", "))
                            + (missing.size() > SOME
                                    ? " and %d more".formatted(missing.size() - SOME)
                                    : "");
            progress.accept("going on without what this source does not have: " + names);
        }
        if (found.modules() > 0) {
            progress.accept(
                    "going on without %d modules, which guests do not load"
                            .formatted(found.modules()));
        }
        return found;
    }
}
