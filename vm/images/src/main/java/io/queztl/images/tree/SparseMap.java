package io.queztl.images.tree;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Where the data of a sparse file belong; all between is zero (GNU tar manual, "Storing Sparse
 * Files").
 *
 * @param size of the whole file
 * @param pieces offset and length of each piece of data, by turns, in the order of the file
 */
public record SparseMap(long size, long[] pieces) {
    private static final int MAX_PIECES = 1 << 20;

    /** Checks it: an archive may say anything. */
    public SparseMap {
        long end = 0;
        if (size < 0) {
            throw new IllegalArgumentException("size");
        }
        for (int i = 0; i < pieces.length; i += 2) {
            boolean right =
                    i + 1 < pieces.length
                            && pieces[i] >= end
                            && pieces[i + 1] >= 0
                            && pieces[i + 1] <= size - pieces[i];
            if (!right) {
                throw new IllegalArgumentException("piece " + i / 2);
            }
            end = pieces[i] + pieces[i + 1];
        }
    }

    static SparseMap of(long size, long[] pieces) throws IOException {
        try {
            return new SparseMap(size, pieces);
        } catch (IllegalArgumentException e) {
            throw damaged(e);
        }
    }

    /** Reads numbers with commas between them, as pax records have them. */
    static SparseMap parse(long size, byte[] text) throws IOException {
        String all = new String(text, StandardCharsets.US_ASCII);
        try {
            return of(
                    size,
                    Arrays.stream(all.split(","))
                            .filter(each -> !each.isEmpty())
                            .mapToLong(Long::parseLong)
                            .toArray());
        } catch (NumberFormatException e) {
            throw damaged(e);
        }
    }

    /** Reads a map from the start of a file's data: how many pieces, and them, a number a line. */
    static SparseMap read(long size, Lines lines) throws IOException {
        long count = lines.next();
        if (count < 0 || count > MAX_PIECES) {
            throw damaged(null);
        }
        long[] pieces = new long[2 * (int) count];
        for (int i = 0; i < pieces.length; i++) {
            pieces[i] = lines.next();
        }
        return of(size, pieces);
    }

    /** Gives the numbers of such a map. */
    interface Lines {
        /** The next line's. */
        long next() throws IOException;
    }

    /** How many bytes of data there are. */
    long stored() {
        long sum = 0;
        for (int i = 1; i < pieces.length; i += 2) {
            sum += pieces[i];
        }
        return sum;
    }

    private static IOException damaged(@Nullable RuntimeException cause) {
        return new IOException("the archive has a sparse file with a damaged map", cause);
    }
}
