package io.queztl.guests.stock;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What apt prints, and the cause and advice that are made of it. */
class AptErrorsTest {
    private static final AptException SILENT = new AptException("silent", "nothing");

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "W: Failed to fetch http://deb.debian.org/debian/dists/x/InRelease  Temporary"
                        + " failure"
                        + " resolving 'deb.debian.org' | cannot reach deb.debian.org",
                "E: Could not connect to mirror.example:80 (192.0.2.1), connection timed out"
                        + " | cannot reach mirror.example:80",
                "W: Failed to fetch http://x/  Unable to connect to proxy.example:3128:"
                        + " | cannot reach proxy.example:3128",
                "E: Failed to fetch http://x/y.deb  407  Proxy Authentication Required"
                        + " | apt's proxy refused",
                "E: You don't have enough free space in /c/q/apt1/. | no space left in /c/q",
                "W: Problem unlinking - write (28: No space left on device)"
                        + " | no space left in /c/q",
                "E: The repository 'http://x trixie InRelease' is not signed."
                        + " | apt failed: The repository 'http://x trixie InRelease' is not"
                        + " signed.",
                "Reading package lists... | silent",
            })
    void output_becomesACause(String output, String cause) {
        String text = "Get:1 http://x trixie InRelease\n" + output + "\nReading package lists...\n";
        assertThat(AptErrors.of(text, Path.of("/c/q/apt1"), SILENT)).hasMessageStartingWith(cause);
    }
}
