package io.queztl;

import io.queztl.store.vm.LogReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;

/** What a VM prints, as it comes; at its end when the VM is. */
final class ConsoleOutput extends InputStream {
    private static final int POLL_MILLIS = 20;

    private final LogReader log;

    ConsoleOutput(LogReader log) {
        this.log = log;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        byte[] bytes = new byte[length];
        while (true) {
            // Asked before the file is read: a VM's last words come before its end.
            boolean running = log.running();
            int n = log.read(bytes);
            if (n > 0) {
                System.arraycopy(bytes, 0, buffer, offset, n);
                return n;
            }
            if (!running) {
                return -1;
            }
            try {
                Thread.sleep(POLL_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("nobody waits for the console any more");
            }
        }
    }

    @Override
    public void close() throws IOException {
        log.close();
    }
}
