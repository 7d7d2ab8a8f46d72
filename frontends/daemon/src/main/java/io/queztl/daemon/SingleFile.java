package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.TarReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** Responds with the content of an archive's only entry, which must be a regular file. */
record SingleFile(Exchange exchange) implements TarReader.Entries {
    @Override
    public void file(String path, FileNode node, InputStream in, long size) throws IOException {
        exchange.header("Content-Length", Long.toString(size));
        OutputStream out = exchange.stream("application/octet-stream");
        byte[] buffer = new byte[1 << 16];
        for (long left = size; left > 0; ) {
            int count = in.read(buffer, 0, (int) Math.min(left, buffer.length));
            if (count < 0) {
                throw new EOFException("the archive ends within its file");
            }
            out.write(buffer, 0, count);
            left -= count;
        }
        out.close();
    }

    @Override
    public void add(String path, FileNode node) {
        throw notAFile();
    }

    @Override
    public void link(String path, String existing) {
        throw notAFile();
    }

    private static CommandException notAFile() {
        return CommandException.usage("'path' is not a regular file; get it as an archive.");
    }
}
