package io.queztl.store.journal;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/** The numbered files of a {@link Journal}. Tests replace them, to cut the power at any step. */
public interface Segments {
    /** A file that is being written. */
    interface Output extends Closeable {
        /** Appends bytes. */
        void write(byte[] bytes) throws IOException;

        /** Makes the file and its bytes durable. */
        void sync() throws IOException;

        /** Closes the file, and drops what has not been synced. */
        @Override
        void close() throws IOException;
    }

    /** Makes what an earlier process has written durable, and returns the files' numbers. */
    List<Long> recover() throws IOException;

    /** Creates a file. */
    Output create(long number) throws IOException;

    /** Opens a file. */
    InputStream read(long number) throws IOException;

    /** Deletes a file; it may return after a power cut. */
    void delete(long number) throws IOException;
}
