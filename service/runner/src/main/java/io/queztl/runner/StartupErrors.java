package io.queztl.runner;

import io.queztl.api.LogMark;
import io.queztl.store.vm.LogWriter;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * The standard error of a detached VM. Until the guest starts, its lines go to the launcher, and
 * Queztl's own stay out of the log. From then on everything goes to the log, where they are marked.
 */
final class StartupErrors extends OutputStream {
    private static final String OWN = "queztl: ";

    /** Longer lines are split. */
    private static final int MAX_LINE = 1 << 16;

    private final LaunchReporter reporter;
    private final LogWriter log;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();

    /** Whether the line that is being written is Queztl's own. */
    private boolean withinMessage;

    StartupErrors(LaunchReporter reporter, LogWriter log) {
        this.reporter = reporter;
        this.log = log;
    }

    @Override
    public void write(int b) {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) {
        if (reporter.hasStarted()) {
            if (line.size() > 0) {
                append(line.toByteArray(), 0, line.size());
                line.reset();
            }
            append(bytes, start, length);
            return;
        }
        for (int i = start; i < start + length; i++) {
            line.write(bytes[i]);
            if (bytes[i] == '\n' || line.size() == MAX_LINE) {
                endLine();
            }
        }
    }

    /** A message comes in several writes, of which the first has its whole prefix. */
    private void append(byte[] bytes, int start, int length) {
        String prefix =
                new String(bytes, start, Math.min(length, OWN.length()), StandardCharsets.US_ASCII);
        boolean own = withinMessage || prefix.equals(OWN);
        log.write(own ? LogMark.Source.MESSAGE : LogMark.Source.ERRORS, bytes, start, length);
        withinMessage = own && (length == 0 || bytes[start + length - 1] != '\n');
    }

    private void endLine() {
        byte[] bytes = line.toByteArray();
        line.reset();
        String text = new String(bytes, StandardCharsets.UTF_8).stripTrailing();
        reporter.line(text);
        if (!text.startsWith(OWN)) {
            append(bytes, 0, bytes.length);
        }
    }
}
