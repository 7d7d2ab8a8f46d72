package io.queztl.runner;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * The standard error of a detached VM. Until the guest starts, its lines go to the launcher, and
 * Queztl's own stay out of the log. From then on everything goes to the log.
 */
final class StartupErrors extends OutputStream {
    private static final String OWN = "queztl: ";

    /** Longer lines are split. */
    private static final int MAX_LINE = 1 << 16;

    private final LaunchReporter reporter;
    private final OutputStream log;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();

    StartupErrors(LaunchReporter reporter, OutputStream log) {
        this.reporter = reporter;
        this.log = log;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) throws IOException {
        if (reporter.hasStarted()) {
            if (line.size() > 0) {
                line.writeTo(log);
                line.reset();
            }
            log.write(bytes, start, length);
            return;
        }
        for (int i = start; i < start + length; i++) {
            line.write(bytes[i]);
            if (bytes[i] == '\n' || line.size() == MAX_LINE) {
                endLine();
            }
        }
    }

    private void endLine() throws IOException {
        byte[] bytes = line.toByteArray();
        line.reset();
        String text = new String(bytes, StandardCharsets.UTF_8).stripTrailing();
        reporter.line(text);
        if (!text.startsWith(OWN)) {
            log.write(bytes);
        }
    }
}
