package io.queztl.guests.stock;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Debian's clang and SPIR-V translator: in one of the {@link Bundles}, or else fetched once and
 * unpacked into the cache.
 */
public final class LlvmPackages {
    /** The name of its folder in the cache and in bundles. */
    public static final String FOLDER = "llvm";

    private static final String ROOT = "root";
    private static final String TRANSLATOR = "llvm-spirv-";
    private static final String LIBRARIES = "usr/lib/x86_64-linux-gnu/";

    /** The programs, the header of OpenCL C, and LLVM's own libraries. */
    private static final Pattern KEPT =
            Pattern.compile(
                    "usr/bin/llvm-spirv-\\d+|usr/lib/llvm-\\d+/(bin/(clang|opt|llvm-link)|lib/clang/[\\d.]+/include/opencl-c-base\\.h)");

    private static final Pattern LIBRARY =
            Pattern.compile(
                    "(?:usr/)?lib/(?:x86_64-linux-gnu|llvm-\\d+/lib)/(lib[\\w+-]+\\.so)((?:\\.\\d+)+)");

    /** Every host with glibc has these, and its dynamic loader needs its own. */
    private static final Pattern OF_HOST = Pattern.compile("libc6|libgcc.*|libstdc.*|gcc.*");

    private LlvmPackages() {}

    /** Returns the root folder of the unpacked packages, or null if they have to be fetched. */
    public static @Nullable Path find(CacheFolder cache, Predicate<Path> complete) {
        Path bundled = Bundles.find(cache.home(), FOLDER + "/" + ROOT, complete);
        Path cached = cache.root().resolve(FOLDER).resolve(ROOT);
        return bundled != null ? bundled : complete.test(cached) ? cached : null;
    }

    /**
     * Returns the root folder of the unpacked packages, and fetches them if needed.
     *
     * @param versions LLVM's major versions, in order of preference
     * @param complete whether a root folder has all that is needed
     * @param progress receives a line for each slow step
     * @throws CommandException if they are unavailable
     */
    public static Path obtain(
            CacheFolder cache,
            List<Integer> versions,
            Predicate<Path> complete,
            Consumer<String> progress) {
        if (find(cache, complete) instanceof Path found) {
            return found;
        }
        Path root = cache.folder(FOLDER).resolve(ROOT);
        try {
            return cache.locked(
                    FOLDER,
                    progress,
                    () -> {
                        if (!complete.test(root)) {
                            fetch(cache, root, versions, progress);
                        }
                        return root;
                    });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot fetch the GPU's compiler: %s, %s, or install clang-N, llvm-N and llvm-spirv-N."
                            .formatted(
                                    AptException.describe(e), Bundles.advice(cache.home(), "gpu")),
                    e);
        }
    }

    private static void fetch(
            CacheFolder cache, Path root, List<Integer> versions, Consumer<String> progress)
            throws IOException {
        Path work = WorkFolder.make(cache.folder(FOLDER), "apt");
        try {
            Home home = cache.home();
            export(
                    PackageSource.open(work, AptSources.of(home), home, progress),
                    versions,
                    work,
                    progress);
            DurableFiles.syncTree(work.resolve(ROOT));
            FileTrees.deleteQuietly(root);
            DurableFiles.move(work.resolve(ROOT), root);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /**
     * Downloads the packages, and unpacks them below a folder with their {@link Provenance}.
     *
     * @param versions LLVM's major versions, in order of preference
     */
    public static void export(
            PackageSource packages, List<Integer> versions, Path folder, Consumer<String> progress)
            throws IOException {
        String version =
                packages.update(versions.stream().map(each -> TRANSLATOR + each).toList())
                        .substring(TRANSLATOR.length());
        Set<String> names =
                new LinkedHashSet<>(
                        List.of(
                                "clang-" + version,
                                "llvm-" + version,
                                "libclang-common-" + version + "-dev"));
        addWithLibraries(packages, TRANSLATOR + version, names);
        addWithLibraries(packages, "libclang-cpp" + version, names);
        Path root = folder.resolve(ROOT);
        Files.createDirectories(root.resolve(LIBRARIES));
        Provenance provenance = new Provenance(folder.resolve(Provenance.FOLDER));
        for (String name : names) {
            progress.accept(packages.announcement(name));
            new DebArchive(packages.download(name))
                    .visit(
                            provenance.savingCopyright((file, content) -> {
                                unpack(file, content, root);
                                return true;
                            }));
            provenance.add(packages, name);
        }
    }

    private static void addWithLibraries(PackageSource apt, String name, Set<String> names)
            throws IOException {
        if (!OF_HOST.matcher(name).matches() && names.add(name)) {
            for (PackageSource.Dependency needed : apt.dependencies(name)) {
                addWithLibraries(apt, needed.name(), names);
            }
        }
    }

    private static void unpack(String name, InputStream entry, Path root) throws IOException {
        PushbackInputStream content = new PushbackInputStream(entry);
        int first = content.read();
        if (first < 0) {
            // A symbolic link.
            return;
        }
        content.unread(first);
        Matcher library = LIBRARY.matcher(name);
        if (KEPT.matcher(name).matches()) {
            write(content, root.resolve(name));
        } else if (library.matches()) {
            // The packages' links are left out, so the file gets every name that it may be known
            // by.
            String own = library.group(1) + library.group(2);
            Path file = root.resolve(LIBRARIES + own);
            write(content, file);
            for (int dot = own.lastIndexOf('.');
                    dot > library.group(1).length();
                    dot = own.lastIndexOf('.', dot - 1)) {
                Path link = file.resolveSibling(own.substring(0, dot));
                Files.deleteIfExists(link);
                Files.createLink(link, file);
            }
        }
    }

    private static void write(InputStream content, Path file) throws IOException {
        Files.createDirectories(file.getParent());
        Files.copy(content, file, StandardCopyOption.REPLACE_EXISTING);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
}
