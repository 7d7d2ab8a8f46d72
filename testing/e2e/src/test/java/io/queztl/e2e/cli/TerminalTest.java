package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ShellText;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TerminalSession;
import io.queztl.e2e.support.TinyKernel;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A run on a terminal, which {@code script(1)} makes. */
@Timeout(600)
class TerminalTest {
    @TempDir Path folder;

    /** Runs a guest that prints "Hi" and sleeps between two looks at the terminal's settings. */
    private Process start(String signal) throws IOException {
        String kernel = TinyKernel.PRINT_AND_HALT.write(folder).toString();
        String kill =
                signal.isEmpty()
                        ? ""
                        : "(until [ -e go ]; do sleep 0.1; done; kill -" + signal + " $$) & ";
        return TerminalSession.start(
                folder,
                "stty -g >before\n"
                        + "sh -c '"
                        + kill
                        // Who starts the tests may ignore signals, and that is inherited.
                        + "exec env --default-signal=INT,TERM,HUP \"$@\"' sh "
                        + ShellText.quoted(Queztl.command("run", "--kernel", kernel))
                        + "\n"
                        + "echo $? >status\n"
                        + "stty -g >after\n");
    }

    private void expectRestored(Process process, String status) throws Exception {
        assertThat(process.waitFor(600, TimeUnit.SECONDS)).isTrue();
        assertThat(folder.resolve("status")).hasContent(status);
        assertThat(Files.readString(folder.resolve("after")))
                .isEqualTo(Files.readString(folder.resolve("before")))
                .isNotEmpty();
    }

    @Test
    void escapeX_endsTheVmAndRestoresTheTerminal() throws Exception {
        Process process = start("");
        try {
            TerminalSession.await(process, "Hi");
            OutputStream keyboard = process.getOutputStream();
            // Ctrl-C belongs to the guest.
            keyboard.write("\003ab\001x".getBytes(StandardCharsets.US_ASCII));
            keyboard.flush();
            expectRestored(process, "0");
        } finally {
            process.destroyForcibly();
        }
    }

    @Test
    void signals_endTheVmAndRestoreTheTerminal() throws Exception {
        for (String signal : List.of("INT", "TERM", "HUP")) {
            Process process = start(signal);
            try {
                TerminalSession.await(process, "Hi");
                Path go = Files.createFile(folder.resolve("go"));
                String status =
                        switch (signal) {
                            case "INT" -> "130";
                            case "TERM" -> "143";
                            default -> "129";
                        };
                expectRestored(process, status);
                Files.delete(go);
            } finally {
                process.destroyForcibly();
            }
        }
    }
}
