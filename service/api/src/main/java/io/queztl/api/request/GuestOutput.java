package io.queztl.api.request;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.Charset;

/**
 * Collects the output of a guest's program for a response. A write past {@link
 * Limit#EXEC_OUTPUT_BYTES} fails, which closes the program's pipe.
 */
public final class GuestOutput extends OutputStream {
    private final ByteArrayOutputStream collected = new ByteArrayOutputStream();

    @Override
    public void write(int value) throws IOException {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int start, int length) throws IOException {
        int most = Limit.EXEC_OUTPUT_BYTES.value();
        if (length > most - collected.size()) {
            throw new IOException("the guest's program printed more than " + most + " bytes");
        }
        collected.write(bytes, start, length);
    }

    /** What was collected, as text. */
    public String toString(Charset charset) {
        return collected.toString(charset);
    }

    /** What was collected. */
    public byte[] toByteArray() {
        return collected.toByteArray();
    }
}
