package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.base.process.ProcessGuard;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Runs the host's apt with a private state folder, so that it needs no root and changes nothing on
 * the host. Downloads are verified against the host's sources and keys.
 */
public final class Apt {
    private static final Pattern DEPENDS = Pattern.compile("(?m)^Depends: (.*)$");
    private static final Pattern VERSION = Pattern.compile("(?m)^Version: (\\S+)");
    private static final Pattern SIZE = Pattern.compile("(?m)^Size: ([0-9]{1,18})$");
    private static final Pattern FILE = Pattern.compile("(?m)^Filename: (\\S+)");

    private final Path folder;
    private final AptSources sources;
    private final Home home;

    /**
     * Uses the sources that the node's environment selects.
     *
     * @param folder holds apt's state and downloads
     */
    public Apt(Path folder, Home home) throws IOException {
        this(folder, AptSources.of(home), home);
    }

    /** Uses the given sources. */
    public Apt(Path folder, AptSources sources, Home home) throws IOException {
        this.home = home;
        this.folder = folder;
        this.sources = sources;
        Files.createDirectories(folder.resolve("lists/partial"));
        Files.createDirectories(folder.resolve("cache/archives/partial"));
        Files.createDirectories(folder.resolve("download"));
        // An empty status file: to this apt, nothing is installed.
        Files.write(folder.resolve("status"), new byte[0]);
    }

    /** Fetches the package lists; returns apt's first error or warning, or an empty string. */
    public String update() throws IOException {
        return AptErrors.first(run(List.of("apt-get", "-q", "update")).output);
    }

    /**
     * Fetches the package lists and picks one of several equivalent packages.
     *
     * @param names in order of preference
     * @return the first that is available
     * @throws AptException if none is available
     */
    public String update(List<String> names) throws IOException {
        Result result = run(List.of("apt-get", "-q", "update"));
        for (String name : names) {
            if (!version(name).isEmpty()) {
                return name;
            }
        }
        boolean none = run(List.of("apt-get", "indextargets")).output.isBlank();
        AptException unknown =
                none
                        ? new AptException(
                                "this host's apt has no package sources",
                                "add Debian's to /etc/apt, or set "
                                        + AptSources.VARIABLE
                                        + " to a sources file")
                        : new AptException(
                                "package "
                                        + names.getFirst()
                                        + " was not found in this host's apt sources",
                                "set " + AptSources.VARIABLE + " to a file with Debian's sources");
        throw AptErrors.of(result.output, folder, unknown);
    }

    /** A package's version, or an empty string if no list has it. */
    public String version(String packageName) throws IOException {
        String text = show(packageName);
        Matcher file = FILE.matcher(text);
        Matcher version = VERSION.matcher(text);
        return file.find() && version.find() ? version.group(1) : "";
    }

    /** Returns the line that announces the download of a package, with its version and size. */
    public String announcement(String packageName) throws IOException {
        String text = show(packageName);
        Matcher version = VERSION.matcher(text);
        Matcher size = SIZE.matcher(text);
        return "downloading "
                + packageName
                + (version.find() ? " " + version.group(1) : "")
                + (size.find()
                        ? String.format(
                                Locale.ROOT,
                                ", %.1f MiB",
                                Long.parseLong(size.group(1)) / (double) (1 << 20))
                        : "");
    }

    /** Returns the dependencies of a package; of alternatives, the first. */
    public List<String> dependencies(String packageName) throws IOException {
        Matcher m = DEPENDS.matcher(show(packageName));
        return m.find()
                ? Stream.of(m.group(1).split(","))
                        .map(each -> each.strip().replaceFirst("[^a-z0-9.+-].*", ""))
                        .toList()
                : List.of();
    }

    /** Downloads one package file, which apt verifies. */
    Path download(String packageName) throws IOException {
        Path target = Files.createTempDirectory(folder.resolve("download"), "deb");
        Result result = run(target, List.of("apt-get", "-q", "download", packageName));
        try (var files = Files.list(target)) {
            Path file = files.filter(f -> f.toString().endsWith(".deb")).findFirst().orElse(null);
            if (result.status != 0 || file == null) {
                throw failed(result);
            }
            return file;
        }
    }

    private AptException failed(Result result) {
        AptException silent =
                new AptException(
                        "apt-get exited with status " + result.status,
                        "check that 'apt-get update' works");
        return AptErrors.of(result.output, folder, silent);
    }

    /**
     * Downloads packages and all their dependencies, as for an empty system.
     *
     * @return the package files, in this apt's cache
     * @throws AptException if a package is unavailable
     */
    public List<Path> downloadAll(List<String> packageNames) throws IOException {
        return downloadAll(packageNames, "");
    }

    /**
     * Like {@link #downloadAll(List)}, but prefers the versions of a suite, unless that is empty.
     */
    public List<Path> downloadAll(List<String> packageNames, String suite) throws IOException {
        List<String> line = new ArrayList<>();
        line.addAll(List.of("apt-get", "-q", "-y", "--no-install-recommends", "--download-only"));
        if (!suite.isEmpty()) {
            line.add("--target-release=" + suite);
        }
        line.add("install");
        line.addAll(packageNames);
        Result result = run(line);
        if (result.status() != 0) {
            throw failed(result);
        }
        try (var files = Files.list(folder.resolve("cache/archives"))) {
            return files.filter(f -> f.toString().endsWith(".deb")).sorted().toList();
        }
    }

    /**
     * Downloads a package and extracts one regular file.
     *
     * @param file its path in the package, without a leading slash
     */
    public void extract(String packageName, String file, Path target) throws IOException {
        new DebArchive(download(packageName)).extract(file::equals, file, target);
    }

    private String show(String packageName) throws IOException {
        return run(List.of("apt-cache", "show", "--no-all-versions", packageName)).output();
    }

    private record Result(int status, String output) {}

    private Result run(List<String> command) throws IOException {
        return run(folder, command);
    }

    private Result run(Path directory, List<String> command) throws IOException {
        List<String> line = new ArrayList<>();
        line.add(command.getFirst());
        List<String> options = new ArrayList<>(sources.options());
        options.addAll(
                List.of(
                        "Dir::State=" + folder,
                        "Dir::State::lists=" + folder.resolve("lists"),
                        "Dir::State::status=" + folder.resolve("status"),
                        "Dir::Cache=" + folder.resolve("cache"),
                        "Debug::NoLocking=1",
                        // As root, apt would download as a user without access to the folder.
                        "APT::Sandbox::User=root",
                        "APT::Architecture=amd64",
                        "APT::Architectures=amd64",
                        "Acquire::Languages=none",
                        "Acquire::http::Timeout=30",
                        "Acquire::https::Timeout=30",
                        "Acquire::Retries=1"));
        for (String option : options) {
            line.add("-o");
            line.add(option);
        }
        line.addAll(command.subList(1, command.size()));
        ProcessBuilder builder = HostProgram.builder(line, home);
        builder.directory(directory.toFile());
        builder.redirectErrorStream(true);
        builder.redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
        builder.environment().put("LC_ALL", "C");
        Process process;
        try {
            process = builder.start();
        } catch (IOException e) {
            throw new AptException("apt-get was not found on this host", "install apt");
        }
        try (ProcessGuard guard = new ProcessGuard(process, "apt", folder)) {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!process.waitFor(10, TimeUnit.MINUTES)) {
                throw new IOException("apt-get timed out");
            }
            if (guard.full()) {
                throw AptErrors.full(folder);
            }
            return new Result(process.exitValue(), output);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
