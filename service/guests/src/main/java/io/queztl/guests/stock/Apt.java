package io.queztl.guests.stock;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.base.process.ProcessGuard;
import io.queztl.guests.mirror.Stanza;
import io.queztl.guests.registry.WebSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the host's apt with a private state folder, so that it needs no root and changes nothing on
 * the host. Downloads are verified against the host's sources and keys.
 */
public final class Apt implements PackageSource {
    private static final int LIMIT_MINUTES = 60;

    private static final String NO_HOOKS =
            """
            #clear APT::Update::Pre-Invoke;
            #clear APT::Update::Post-Invoke;
            #clear APT::Update::Post-Invoke-Success;
            """;

    private final Path folder;
    private final AptSources sources;
    private final Home home;
    private final Consumer<String> progress;

    /** The result of fetching the package lists. */
    private @Nullable Result updated;

    /** Each call of apt-cache may take seconds. */
    private final Map<String, Stanza> described = new HashMap<>();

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
        this(folder, sources, home, _ -> {});
    }

    Apt(Path folder, AptSources sources, Home home, Consumer<String> progress) throws IOException {
        this.progress = progress;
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
        return AptErrors.first(fetchLists().output);
    }

    private Result fetchLists() throws IOException {
        described.clear();
        return run(List.of("apt-get", "-q", "update"));
    }

    @Override
    public String update(List<String> names) throws IOException {
        if (updated == null) {
            progress.accept("updating apt's package lists");
            updated = fetchLists();
        }
        Result result = updated;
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

    @Override
    public Stanza describe(String packageName) throws IOException {
        Stanza entry = described.get(packageName);
        if (entry == null) {
            Result shown = run(List.of("apt-cache", "show", "--no-all-versions", packageName));
            entry =
                    Stanza.all(shown.output).stream()
                            .filter(each -> !each.get("Filename").isEmpty())
                            .findFirst()
                            .orElse(Stanza.EMPTY);
            described.put(packageName, entry);
        }
        return entry;
    }

    @Override
    public Path download(String packageName) throws IOException {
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

    /** Returns the setting that makes apt trust the certificate authorities in a file. */
    public static String trusting(Path bundle) {
        return "Acquire::https::CaInfo \"%s\";".formatted(bundle);
    }

    private record Result(int status, String output) {}

    private Result run(List<String> command) throws IOException {
        return run(folder, command);
    }

    private Result run(Path directory, List<String> command) throws IOException {
        List<String> line = new ArrayList<>();
        line.add(command.getFirst());
        // As root, the host's hooks would clean the host's cache.
        line.add("-c");
        line.add(Files.writeString(folder.resolve("hooks.conf"), NO_HOOKS).toString());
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
        // Reading a pipe could neither time out nor be interrupted.
        Path log = folder.resolve("output");
        builder.redirectErrorStream(true).redirectOutput(log.toFile());
        builder.redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()));
        builder.environment().put("LC_ALL", "C");
        Path bundle = folder.resolve("authorities.pem");
        if (new WebSettings(home).passOn(builder.environment(), bundle, null)) {
            // apt reads this file first, so the host's own settings take precedence.
            Path settings =
                    Files.writeString(folder.resolve("trust.conf"), trusting(bundle) + "\n");
            builder.environment().putIfAbsent("APT_CONFIG", settings.toString());
        }
        Process process;
        try {
            process = builder.start();
        } catch (IOException e) {
            throw new AptException("apt-get was not found on this host", "install apt");
        }
        try (ProcessGuard guard = new ProcessGuard(process, "apt", folder)) {
            if (!process.waitFor(LIMIT_MINUTES, TimeUnit.MINUTES)) {
                throw new IOException("apt-get did not finish in " + LIMIT_MINUTES + " minutes");
            }
            String output = new String(Files.readAllBytes(log), StandardCharsets.UTF_8);
            // On a full disk apt's own message cannot be written.
            if (guard.full()
                    || process.exitValue() != 0
                            && Files.getFileStore(folder).getUsableSpace() == 0) {
                throw AptErrors.full(folder);
            }
            return new Result(process.exitValue(), output);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
