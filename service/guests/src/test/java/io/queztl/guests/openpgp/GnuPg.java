package io.queztl.guests.openpgp;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** GnuPG with a keyring of its own. */
public final class GnuPg {
    private final Path home;

    /** What a program has printed, on both streams. */
    record Result(int status, String output) {}

    /** Creates the keyring in a folder. */
    public GnuPg(Path folder) throws IOException {
        for (String tool : List.of("gpg", "gpg-agent", "gpgv")) {
            Prerequisites.require(Files.exists(Path.of("/usr/bin", tool)), "there is no " + tool);
        }
        home =
                Files.createDirectory(
                        folder.resolve("gnupg"),
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rwx------")));
    }

    /** Runs {@code gpg}, which must succeed, and returns its output. */
    public String run(String... arguments) throws Exception {
        return answering("", arguments);
    }

    /** Like {@link #run}, with the lines that answer its questions. */
    String answering(String input, String... arguments) throws Exception {
        ProcessBuilder gpg = command("gpg", "--batch", "--yes", "--pinentry-mode=loopback");
        gpg.command().addAll(List.of("--passphrase=", "--command-fd=0"));
        gpg.command().addAll(List.of(arguments));
        Result result = result(gpg, input);
        assertThat(result.status).as(result.output).isZero();
        return result.output;
    }

    /** Runs {@code gpgv}, whose status lines are in the output. */
    Result verify(Path keys, Path signature, Path file) throws Exception {
        return result(
                command("gpgv", "--status-fd=1", "--keyring=" + keys, "" + signature, "" + file),
                "");
    }

    private ProcessBuilder command(String program, String... arguments) {
        ProcessBuilder command = new ProcessBuilder(program, "--homedir", home.toString());
        command.command().addAll(List.of(arguments));
        return command;
    }

    private Result result(ProcessBuilder command, String input) throws Exception {
        Path log = home.resolveSibling("gpg.log");
        command.redirectInput(Files.writeString(home.resolveSibling("gpg.in"), input).toFile());
        Process process = command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES)).isTrue();
            return new Result(process.exitValue(), Files.readString(log));
        } finally {
            process.destroyForcibly();
        }
    }

    /** Returns the fingerprint of a user's primary key. */
    String fingerprint(String user) throws Exception {
        return run("--with-colons", "--fingerprint", user)
                .replaceFirst("(?s).*?fpr:+(\\w+).*", "$1");
    }

    /** Imports the revocation that GnuPG has made together with a key. */
    public void revoke(String user) throws Exception {
        Path file = home.resolve("openpgp-revocs.d/" + fingerprint(user) + ".rev");
        Files.writeString(file, Files.readString(file).replace(":-----BEGIN", "-----BEGIN"));
        run("--import", file.toString());
    }

    /** Ends its agent. */
    public void stop() throws Exception {
        assertThat(result(command("gpgconf", "--kill", "gpg-agent"), "").status).isZero();
    }
}
