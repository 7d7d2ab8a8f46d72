package io.queztl.docker.stream;

import io.queztl.docker.http.DockerException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/** The keys with which a client leaves a terminal, whose program keeps running. */
final class DetachKeys {
    private static final String DEFAULT = "ctrl-p,ctrl-q";
    private static final int MAX_KEYS = 64;

    private final byte[] keys;

    /** Called when the keys have been typed. */
    interface Listener {
        void detach() throws IOException;
    }

    private DetachKeys(byte[] keys) {
        this.keys = keys;
    }

    /** Parses keys such as {@code ctrl-a,d}; an empty text gives Docker's default. */
    static DetachKeys parse(String text) throws DockerException {
        String[] names = (text.isEmpty() ? DEFAULT : text).split(",", -1);
        byte[] keys = new byte[names.length];
        for (int i = 0; i < names.length; i++) {
            if (i == MAX_KEYS || !names[i].matches("\\p{ASCII}|DEL|ctrl-[a-z@\\[\\\\\\]^_]")) {
                throw DockerException.invalid(
                        "Invalid detach keys (%s) provided; use characters and ctrl-KEY, separated by commas."
                                .formatted(text));
            }
            char last = names[i].charAt(names[i].length() - 1);
            keys[i] =
                    (byte)
                            (names[i].equals("DEL")
                                    ? 0x7f
                                    : names[i].length() > 1 ? last & 0x1f : last);
        }
        return new DetachKeys(keys);
    }

    /** Returns the input before the keys. It ends when the listener has returned. */
    InputStream watch(InputStream in, Listener listener) {
        return new Watched(in, listener);
    }

    /** Keys that may be the beginning of the sequence are held back until the next one decides. */
    private final class Watched extends InputStream {
        private final InputStream in;
        private final Listener listener;
        private final byte[] typed = new byte[1 << 14];
        private ByteArrayInputStream passed = new ByteArrayInputStream(new byte[0]);
        private int held;
        private boolean ended;

        Watched(InputStream in, Listener listener) {
            this.in = in;
            this.listener = listener;
        }

        @Override
        public int read() throws IOException {
            return fill() ? passed.read() : -1;
        }

        @Override
        public int read(byte[] target, int start, int most) throws IOException {
            return fill() ? passed.read(target, start, most) : -1;
        }

        private boolean fill() throws IOException {
            while (passed.available() == 0 && !ended) {
                if (held == keys.length) {
                    ended = true;
                    listener.detach();
                } else {
                    passed = new ByteArrayInputStream(next());
                }
            }
            return passed.available() > 0;
        }

        private byte[] next() throws IOException {
            int n = in.read(typed);
            if (n < 0) {
                ended = true;
                return Arrays.copyOf(keys, held);
            }
            ByteArrayOutputStream others = new ByteArrayOutputStream();
            for (int i = 0; i < n && held < keys.length; i++) {
                if (typed[i] != keys[held]) {
                    others.write(keys, 0, held);
                    held = 0;
                }
                if (typed[i] == keys[held]) {
                    held++;
                } else {
                    others.write(typed[i]);
                }
            }
            return others.toByteArray();
        }
    }
}
