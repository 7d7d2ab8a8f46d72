package io.queztl.runner.journal;

import io.queztl.api.control.Mirroring;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.images.disk.DiskChange;
import io.queztl.linux.Reasons;
import io.queztl.store.journal.JournalFormat;
import io.queztl.store.journal.WriteLog;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Streams the log to one holder, on a thread of its own, and connects again after a failure. */
final class JournalSender implements AutoCloseable {
    /** How long a holder may take for one step. */
    private static final Duration SILENCE = Duration.ofSeconds(10);

    private static final long FIRST_RETRY_MILLIS = 50;
    private static final long LAST_RETRY_MILLIS = 1000;

    private final Mirroring.Holder holder;
    private final SharedLog log;
    private final MutualTls tls;
    private volatile @Nullable TlsConnection connection;
    private volatile long progressed;
    private volatile boolean closed;
    private long retryMillis = FIRST_RETRY_MILLIS;

    JournalSender(Mirroring.Holder holder, Identity key, SharedLog log) {
        this.holder = holder;
        this.log = log;
        tls = new MutualTls(key, holder.fingerprint()::equals);
        Thread.ofPlatform().daemon().name("queztl-journal").start(this::run);
    }

    private void run() {
        while (!closed) {
            try (TlsConnection open =
                    tls.connect(new InetSocketAddress(holder.host(), holder.port()), SILENCE)) {
                progressed = System.nanoTime();
                connection = open;
                if (!closed) {
                    stream(open);
                }
            } catch (IOException e) {
                String problem =
                        e instanceof EOFException ? "it has closed the connection" : Reasons.of(e);
                log.update(open -> open.failed(holder.node(), problem));
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(retryMillis));
            retryMillis = Math.min(2 * retryMillis, LAST_RETRY_MILLIS);
        }
    }

    private void stream(TlsConnection open) throws IOException {
        OutputStream out = new BufferedOutputStream(open.out(), 1 << 16);
        DataInputStream in = new DataInputStream(open.in());
        WriteLog.Cursor cursor = log.connect(holder.node());
        try {
            out.write(JournalFormat.header(cursor.start()));
            long answered = System.nanoTime();
            while (true) {
                SharedLog.Batch batch = log.next(cursor, answered);
                long number = batch.after();
                for (DiskChange change : batch.changes()) {
                    out.write(JournalFormat.encode(++number, change));
                }
                if (batch.sync()) {
                    out.write(JournalFormat.SYNC);
                    out.flush();
                    long reach = in.readLong();
                    if (reach == JournalFormat.FAILED) {
                        throw new IOException(in.readUTF());
                    }
                    log.synced(cursor, reach);
                    answered = System.nanoTime();
                    retryMillis = batch.changes().isEmpty() ? retryMillis : FIRST_RETRY_MILLIS;
                }
                progressed = System.nanoTime();
            }
        } finally {
            log.update(_ -> cursor.close());
        }
    }

    /** Ends a connection that hangs; a write has no time limit of its own. */
    void watch() {
        if (connection instanceof TlsConnection open
                && System.nanoTime() - progressed > SILENCE.toNanos()) {
            open.close();
        }
    }

    @Override
    public void close() {
        closed = true;
        if (connection instanceof TlsConnection open) {
            open.close();
        }
    }
}
