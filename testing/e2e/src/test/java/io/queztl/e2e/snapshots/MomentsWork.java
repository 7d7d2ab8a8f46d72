package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What the guests of {@link MomentsTest} are at, and what they may print: lines of a name, a number
 * that grows, and what only that number can have if nothing was lost, doubled or changed on the
 * way.
 */
final class MomentsWork implements AutoCloseable {
    /** Where the guest finds the program. */
    static final String PROGRAM = "/tmp/moments";

    /** The processes with a chain each. */
    private static final int CHAINS = 3;

    /** The last stop of the guest: its disk is no longer in use. */
    static final String UNMOUNTED = "unmounted";

    /**
     * A database on {@code /mnt}, read from the disk again and again, whose rows must be those that
     * the shell has counted; and the chains. Until there is a file {@code /tmp/stop}.
     */
    static final String COMPUTE =
            """
            for i in $(seq %d); do %s chain $i & chains="$chains $!"; done
            i=0
            /usr/bin/sqlite3 /mnt/db "create table t(i integer primary key, v int);
              insert into t values(0, 1);
              create table a(k integer primary key, b int);
              with recursive n(k) as (select 0 union all select k + 1 from n where k < 999)
                insert into a select k, 100 from n"
            while [ ! -e /tmp/stop ]; do
              i=$((i + 1))
              /usr/bin/sqlite3 /mnt/db "begin;
                insert into t select i + 1, (v * 1103515245 + 12345) %% 2147483648
                  from t where i = $((i - 1));
                update a set b = b - 1 where k = $((i %% 1000));
                update a set b = b + 1 where k = $((i * 7 %% 1000));
                commit"
              [ $((i %% 4)) = 0 ] && echo 3 >/proc/sys/vm/drop_caches
              echo db $i $(/usr/bin/sqlite3 /mnt/db "select v from t where i = $i;
                select count(*) - $i from t; select sum(b) from a; pragma integrity_check")
            done
            kill $chains; wait
            umount /mnt && echo %s
            while [ -e /tmp/stop ]; do sleep 1; done
            """
                    .formatted(CHAINS, PROGRAM, UNMOUNTED);

    /**
     * The same for Debian's own shell, with tools of the host on the second disk, {@link #PROGRAM}
     * on the third and {@code /mnt} on the fourth. It also talks to a port of the host's.
     */
    private static final String IN_DEBIAN =
            """
            mkdir /tools
            tar xf /dev/vdb -C /tools
            cat /dev/vdc >%1$s
            cat >/usr/bin/sqlite3 <<'end'
            #!/bin/sh
            lib=/lib/x86_64-linux-gnu
            exec /tools/lib64/ld-linux-x86-64.so.2 --library-path /tools$lib:/tools/usr$lib \
                /tools/usr/bin/sqlite3 "$@"
            end
            chmod +x %1$s /usr/bin/sqlite3
            mount -t ext4 /dev/vdd /mnt
            # It takes the terminal away from all others whenever nobody logs in in time. Stopped in the
            # middle of a login it would leave a unit that has failed.
            until systemctl -q is-active 'session-*.scope'; do sleep 1; done
            systemctl stop serial-getty@ttyS0
            # In the interpreter, the rest of the logout would exceed the 90 s that systemd allows.
            while systemctl -q is-active user-0.slice; do sleep 1; done
            exec >/dev/ttyS0 2>&1
            %1$s talk 10.0.2.2 %2$d & chains=$!
            """;

    /** What the program says before it ends for a fault. */
    private static final String WRONG = "wrong:?";

    private static final String NAMES = "db|stream|chain[1-" + CHAINS + "]";

    private final Path program;
    private final Map<String, Lines> known = new HashMap<>();
    private final List<Process> started = new ArrayList<>();

    /**
     * @param program {@code testing/e2e/suites/moments.c}, compiled
     */
    MomentsWork(Path program) {
        this.program = program;
    }

    /** What one name may have, as far as anybody has asked. */
    private static final class Lines {
        private final Source source;
        private final Map<Long, String> byNumber = new HashMap<>();
        private long last;

        Lines(Source source) {
            this.source = source;
        }

        String at(long number) throws IOException {
            while (last < number) {
                String line = source.next();
                last = Long.parseLong(line.split(" ")[1]);
                byNumber.put(last, line);
            }
            return byNumber.getOrDefault(number, "nothing");
        }
    }

    /** Gives one line after the other. */
    @FunctionalInterface
    private interface Source {
        String next() throws IOException;
    }

    /**
     * What Debian is at.
     *
     * @param port of the host's, where the program serves
     */
    static String inDebian(int port) {
        return IN_DEBIAN.formatted(PROGRAM, port) + COMPUTE;
    }

    /** Whether a line is of such work, where others print, too. */
    static boolean is(String line) {
        return line.matches("(" + NAMES + "|" + WRONG + ") .*");
    }

    /** Checks a line of a guest's. */
    void check(String line) {
        String[] words = line.split(" ", 3);
        assertThat(words).as(line).hasSize(3);
        assertThat(words[1]).as(line).matches("[0-9]{1,9}");
        try {
            assertThat(line)
                    .isEqualTo(
                            known.computeIfAbsent(words[0], this::lines)
                                    .at(Long.parseLong(words[1])));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Lines lines(String name) {
        return new Lines(
                switch (name) {
                    case "db" -> database();
                    case "stream" -> stream();
                    default -> {
                        assertThat(name).matches(NAMES);
                        yield chain(name.substring(5));
                    }
                });
    }

    /** The host's CPU runs the same program. */
    private Source chain(String seed) {
        try {
            Process process =
                    new ProcessBuilder(program.toString(), "chain", seed)
                            .redirectErrorStream(true)
                            .start();
            started.add(process);
            BufferedReader out = process.inputReader(StandardCharsets.US_ASCII);
            return () -> String.valueOf(out.readLine());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Source database() {
        long[] row = {0, 1};
        return () -> {
            row[0]++;
            row[1] = (row[1] * 1103515245 + 12345) % (1L << 31);
            return "db %d %d 1 100000 ok".formatted(row[0], row[1]);
        };
    }

    private static Source stream() {
        long[] state = {0, 1};
        return () -> {
            state[0] += 8;
            for (int i = 0; i < 8 << 13; i++) {
                state[1] ^= state[1] << 13;
                state[1] ^= state[1] >>> 7;
                state[1] ^= state[1] << 17;
            }
            return "stream %d %016x".formatted(state[0], state[1]);
        };
    }

    @Override
    public void close() {
        started.forEach(Process::destroyForcibly);
    }
}
