package io.queztl.api.request;

import java.io.Closeable;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the connections of one listener.
 *
 * <pre>
 * open --&gt; anonymous --begin--&gt; active --end--&gt; idle
 *                                  ^------begin------'
 * </pre>
 *
 * Only an authorized request makes a connection active, so clients without the token cannot use up
 * the active ones. Anonymous and idle connections are waiting. A new connection is never refused:
 * when too many are waiting, the oldest anonymous one is closed, or else the oldest idle one.
 */
public final class Connections {
    private final int maxActive;
    private final int maxWaiting;
    private final Duration headerTime;

    // guarded by this
    private final SequencedSet<Slot> anonymous = new LinkedHashSet<>();
    private final SequencedSet<Slot> idle = new LinkedHashSet<>();
    private final Set<Slot> active = new HashSet<>();

    /** With the limits of {@link Limit}. */
    public Connections() {
        this(
                Limit.ACTIVE_CONNECTIONS.value(),
                Limit.WAITING_CONNECTIONS.value(),
                Duration.ofSeconds(Limit.HEADER_SECONDS.value()));
    }

    Connections(int maxActive, int maxWaiting, Duration headerTime) {
        this.maxActive = maxActive;
        this.maxWaiting = maxWaiting;
        this.headerTime = headerTime;
    }

    /** Registers a connection that has just been accepted. */
    public Slot open(Closeable connection) {
        Slot slot = new Slot(connection);
        Slot evicted = null;
        synchronized (this) {
            if (anonymous.size() + idle.size() >= maxWaiting) {
                evicted = anonymous.isEmpty() ? idle.getFirst() : anonymous.getFirst();
                evicted.release();
            }
            anonymous.add(slot);
            slot.expectHeader();
        }
        if (evicted != null) {
            Deadline.drop(evicted.connection);
        }
        return slot;
    }

    /** One connection's place in the table. */
    public final class Slot {
        private final Closeable connection;
        private @Nullable Deadline deadline; // guarded by the table

        private Slot(Closeable connection) {
            this.connection = connection;
        }

        /** Gives a waiting connection the time of one header, from now, to send a request. */
        public void expectHeader() {
            synchronized (Connections.this) {
                cancelDeadline();
                deadline = new Deadline(headerTime, connection);
            }
        }

        /**
         * An authorized request begins; it may take any time.
         *
         * @throws RequestException with status 503 if too many connections are active
         */
        public void begin() throws RequestException {
            synchronized (Connections.this) {
                if (active.size() >= maxActive) {
                    throw new RequestException(
                            503,
                            "the daemon is serving %d connections, which is its limit; close some, or try again later."
                                    .formatted(maxActive));
                }
                if (anonymous.remove(this) || idle.remove(this)) {
                    cancelDeadline();
                    active.add(this);
                }
            }
        }

        /** The request has been answered. */
        public void end() {
            synchronized (Connections.this) {
                if (active.remove(this)) {
                    idle.add(this);
                }
            }
        }

        /** The connection is closed. */
        public void release() {
            synchronized (Connections.this) {
                cancelDeadline();
                anonymous.remove(this);
                idle.remove(this);
                active.remove(this);
            }
        }

        private void cancelDeadline() {
            if (deadline != null) {
                deadline.close();
                deadline = null;
            }
        }
    }
}
