package io.queztl.guests.debian;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.base.process.ProcessGuard;
import io.queztl.base.process.ShellText;
import io.queztl.guests.Resource;
import io.queztl.guests.mirror.Stanza;
import io.queztl.guests.registry.WebSettings;
import io.queztl.guests.stock.Apt;
import io.queztl.guests.stock.AptException;
import io.queztl.guests.stock.Bundles;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.TarReader;
import java.io.BufferedInputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs mmdebstrap, which builds a Debian system with the host's apt, as root or in a user
 * namespace, and outputs a tar archive. If it is not installed, it is run from its downloaded
 * package.
 */
final class Bootstrap {
    private static final String PROGRAM = "mmdebstrap";
    private static final String PACKAGES =
            "systemd-sysv,dbus,libpam-systemd,openssh-server,ca-certificates,"
                    + "linux-image-cloud-amd64,linux-image-amd64,busybox-static";

    /** Drivers of the generic kernel for hardware that no VM has; dpkg skips them. */
    private static final List<String> EXCLUDED =
            List.of(
                    "drivers/gpu",
                    "drivers/iio",
                    "drivers/infiniband",
                    "drivers/media",
                    "drivers/net/wireless",
                    "drivers/staging",
                    "sound");

    /** The exceptions among them: the driver of the VirtIO GPU, and the modules that it needs. */
    private static final List<String> INCLUDED =
            List.of("drivers/gpu/drm/drm*", "drivers/gpu/drm/virtio/*");

    private static final String DRIVERS = "/lib/modules/*[0-9]-amd64/kernel/";

    private static final int LAST_SECONDS = 60;

    private final Path folder;
    private final Home home;
    private final DebianSources sources;
    private final Consumer<String> progress;

    /** Written by the thread that reads messages, and read after that thread has ended. */
    private String error = "";

    /**
     * @param folder for temporary files
     * @param progress receives a line for each step
     */
    Bootstrap(Path folder, Home home, DebianSources sources, Consumer<String> progress) {
        this.folder = folder;
        this.home = home;
        this.sources = sources;
        this.progress = progress;
    }

    /**
     * Builds the system.
     *
     * @throws CommandException if the build fails
     */
    void into(FileTree tree) throws IOException {
        if (DebianHost.problem() instanceof String problem) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, "cannot build Debian: " + problem + ".");
        }
        if (HostProgram.find("apt-get", home) == null) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot build Debian without apt-get; %s."
                            .formatted(Bundles.advice(home, "debian")));
        }
        Process process = start();
        // Where mmdebstrap assembles the system.
        Path work = Path.of(home.environment().getOrDefault("TMPDIR", "/tmp"));
        try (ProcessGuard guard = new ProcessGuard(process, "bootstrap", work)) {
            Thread messages =
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-bootstrap")
                            .start(() -> follow(process.getErrorStream()));
            try (OutputStream input = process.getOutputStream()) {
                String text = String.join("\n", sources.lines()) + "\n";
                input.write(text.getBytes(StandardCharsets.US_ASCII));
            } catch (IOException e) {
                // It has already exited, and its messages say why.
            }
            IOException damage = null;
            try (InputStream in = new BufferedInputStream(process.getInputStream(), 1 << 16)) {
                TarReader.read(in, tree);
                in.transferTo(OutputStream.nullOutputStream());
            } catch (IOException e) {
                damage = e;
                process.destroy();
            }
            boolean ended = process.waitFor(LAST_SECONDS, TimeUnit.SECONDS);
            messages.join();
            if (guard.full()) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        ("cannot build Debian: no space left in %s; free some, or set TMPDIR to a"
                                        + " folder with more space.")
                                .formatted(work));
            }
            if (!ended || process.exitValue() != 0) {
                throw failed(damage);
            }
            if (damage != null) {
                throw damage;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    private Process start() throws IOException {
        List<String> line = new ArrayList<>();
        line.add("--format=tar");
        line.add("--variant=important");
        line.add("--architectures=amd64");
        line.add("--keyring=" + keyring());
        line.add("--include=" + PACKAGES);
        line.add("--dpkgopt=force-unsafe-io");
        for (String drivers : EXCLUDED) {
            line.add("--dpkgopt=path-exclude=" + DRIVERS + drivers + "/*");
        }
        for (String files : INCLUDED) {
            line.add("--dpkgopt=path-include=" + DRIVERS + files);
        }
        sources.proxies().forEach(proxy -> line.add("--aptopt=" + proxy));
        line.add("--essential-hook=" + hook("build-hook"));
        line.add("--customize-hook=" + hook("loader-hook"));
        line.addAll(List.of(DebianSources.RELEASE, "-", "-"));
        try {
            return start(List.of(PROGRAM), line);
        } catch (IOException e) {
            return start(fetched(), line);
        }
    }

    private Process start(List<String> program, List<String> arguments) throws IOException {
        ProcessBuilder builder = HostProgram.builder(program, home);
        builder.environment().put("LC_ALL", "C");
        Path bundle = sharedFile(".pem");
        if (new WebSettings(home).passOn(builder.environment(), bundle, null)) {
            // Unlike --aptopt, this leaves nothing in the built system.
            builder.command()
                    .add(
                            "--setup-hook=echo %s >>\"$MMDEBSTRAP_APT_CONFIG\""
                                    .formatted(ShellText.quoted(Apt.trusting(bundle))));
        }
        builder.command().addAll(arguments);
        return builder.start();
    }

    /** The apt of other distributions does not trust Debian's keys. The host's own still count. */
    private static Path keyring() throws IOException {
        String text =
                new String(Resource.read(Stanza.class, "debian-keys.asc"), StandardCharsets.UTF_8);
        return Files.writeString(sharedFile(".asc"), text.substring(text.indexOf("-----BEGIN")));
    }

    private static Path hook(String name) throws IOException {
        return Files.write(sharedFile(".hook"), DebianTree.resource(name));
    }

    /** World-readable, because in a user namespace hooks and apt run as another user. */
    private static Path sharedFile(String ending) throws IOException {
        Path file = Files.createTempFile("queztl-", ending);
        file.toFile().deleteOnExit();
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private List<String> fetched() throws IOException {
        progress.accept("downloading " + PROGRAM);
        try {
            Apt apt = new Apt(folder.resolve("apt"), home);
            apt.update(List.of(PROGRAM));
            Path script = folder.resolve(PROGRAM);
            apt.extract(PROGRAM, "usr/bin/" + PROGRAM, script);
            return List.of("perl", script.toString());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot build Debian: mmdebstrap is not installed and cannot be fetched: %s, or"
                                    .formatted(AptException.describe(e))
                            + " install the package mmdebstrap.",
                    e);
        }
    }

    private void follow(InputStream errors) {
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(errors, StandardCharsets.ISO_8859_1))) {
            String line;
            while ((line = lines.readLine()) != null) {
                String text = FileTree.shown(line);
                if (text.matches(
                        "I: (running apt-get|downloading|extracting|installing|creating).*")) {
                    progress.accept(
                            "mmdebstrap: " + text.substring("I: ".length()).replace("...", ""));
                } else if (text.startsWith("E: ") || error.isEmpty() && text.startsWith("W: ")) {
                    // The first error causes the others.
                    error = error.startsWith("E: ") ? error : text;
                } else if (text.startsWith("Can't locate ")) {
                    // From Perl: the script was fetched without its dependencies, and the host has
                    // only perl-base.
                    error = "E: Perl modules are missing, install the package perl";
                }
            }
        } catch (IOException e) {
            // The process was terminated.
        }
    }

    private CommandException failed(@Nullable IOException damage) {
        String cause = error.isEmpty() ? "no error message" : error.substring("E: ".length());
        boolean root = "root".equals(System.getProperty("user.name"));
        String advice =
                cause.contains("is not signed")
                        ? "check this host's clock, and that the mirror has Debian's signatures or apt trusts its key."
                        : root
                                ? "check the network and the host's apt sources."
                                : DebianHost.restrictsNamespaces()
                                        ? DebianHost.APPARMOR_ADVICE + "."
                                        : "run it as root once, or install the package uidmap and add this user to"
                                                + " /etc/subuid and /etc/subgid.";
        String message = "cannot build Debian: mmdebstrap failed: %s; %s".formatted(cause, advice);
        return damage == null
                ? new CommandException(ErrorCode.HOST_FAILURE, message)
                : new CommandException(ErrorCode.HOST_FAILURE, message, damage);
    }
}
