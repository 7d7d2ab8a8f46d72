package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import java.io.InputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Runs commands by {@link Cli} in this JVM where {@link OwnFolders} would not: with input, or with
 * arguments of which only the test knows that they start no process.
 */
public record DirectCli(Home home) {
    /** With the folders that {@link Queztl#run} uses. */
    public static final DirectCli USUAL = new DirectCli(new Home(System.getenv()));

    /** With a user's folders, and further variables. */
    public static DirectCli of(OwnFolders own, Map<String, String> variables) {
        Map<String, String> environment = new HashMap<>(own.builder().environment());
        environment.putAll(variables);
        return new DirectCli(new Home(environment));
    }

    /** Returns the message of a {@code run} whose options are invalid, so that no VM starts. */
    public static String usageError(String... options) {
        Queztl.Result result =
                USUAL.run(
                        Stream.concat(Stream.of("run"), Stream.of(options)).toArray(String[]::new));
        assertThat(result.err()).startsWith("queztl: ").hasLineCount(1);
        assertThat(result.status()).as(result.err()).isEqualTo(2);
        return result.err();
    }

    public Queztl.Result run(String... arguments) {
        return run(InputStream.nullInputStream(), arguments);
    }

    public Queztl.Result run(InputStream in, String... arguments) {
        Queztl.Result result = InProcessCommands.run(home, in, arguments);
        result.note(List.of("queztl", String.join(" ", arguments)));
        return result;
    }

    /** Returns the output of a command that must succeed. */
    public String done(String... arguments) {
        Queztl.Result result = run(arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }
}
