/*
 * The relay's loop. Its standard input and output lead to the peer: the host, or the relay of
 * another guest. It never blocks on either, so two relays cannot wait for each other.
 */
#include "relay.h"

#define VERSION 1              /* in place of a connection in PORTS; from 1 on, FLUSH is answered */
#define OUT_PAUSE (128 * 1024) /* sockets are not served while so much waits for the peer */
#define SCAN_MILLIS 250
#define LINGER_MILLIS 100
#define QUIET_MILLIS 1000
#define READY_MILLIS 120000

static unsigned char in[2 * (HEADER + MAX_DATA)], out[8 * OUT_PAUSE];
static size_t in_bytes, out_bytes;
static int shares_ports;
static struct port peer_ports[MAX_PORTS];
static int peer_count;
static int peer_gone, peer_answers;
static int container = -1; /* readable when its process 1 has ended */
static int ending, unconfirmed, flushing;
static long progress_at;

void fail(const char *what, const char *name)
{
    say("queztl: ");
    say(what);
    say(name);
    say(".\n");
    give_up(CANNOT_RUN);
}

static void mark(const char *path)
{
    SYS(close, SYS(open, path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
}

/* ---- frames */

int has_output_room(void)
{
    return out_bytes < OUT_PAUSE;
}

unsigned char *next_payload(void)
{
    return out + out_bytes + HEADER;
}

void put(uint32_t id, int kind, const void *data, size_t bytes)
{
    uint32_t header[2] = {id, bytes | kind << 24};
    if (peer_gone) return;
    if (out_bytes + HEADER + bytes > sizeof out) fail("the relay's peer does not read", "");
    memcpy(out + out_bytes, header, HEADER);
    if (data) memcpy(next_payload(), data, bytes);
    out_bytes += HEADER + bytes;
    unconfirmed |= kind == DATA || kind == END;
}

static void take_frame(uint32_t number, int kind, const unsigned char *data, size_t bytes)
{
    if (kind == PORTS) {
        if (!shares_ports || ending || bytes > sizeof peer_ports) return;
        peer_answers = number != 0;
        memcpy(peer_ports, data, bytes);
        peer_count = bytes / sizeof *peer_ports;
        mirror_ports(peer_ports, peer_count);
        mark(PORTS_READY);
    } else if (kind == FLUSH) {
        put(0, FLUSHED, 0, 0);
    } else if (kind == FLUSHED) {
        unconfirmed &= !flushing;
    } else if (number != OWN) {
        take_connection_frame(number ^ OWN, kind, data, bytes);
    }
}

static void stop_listening(void)
{
    mirror_ports(peer_ports, peer_count = 0);
}

static void read_peer(void)
{
    long n = SYS(read, 0, in + in_bytes, sizeof in - in_bytes);
    if (n == -EAGAIN) return;
    if (n <= 0) {
        peer_gone = 1;
        out_bytes = 0;
        stop_listening();
        revisit_connections(PEER_GONE);
        return;
    }
    in_bytes += n;
    size_t at = 0;
    while (in_bytes - at >= HEADER) {
        uint32_t header[2];
        memcpy(header, in + at, HEADER);
        size_t bytes = header[1] & 0xffffff;
        if (bytes > MAX_DATA) fail("the relay's peer has sent a frame that is too long", "");
        if (in_bytes - at < HEADER + bytes) break;
        take_frame(header[0], header[1] >> 24, in + at + HEADER, bytes);
        at += HEADER + bytes;
    }
    memmove(in, in + at, in_bytes -= at);
}

/* A peer that is gone may have left input, whose end is still to come. */
static void write_peer(long now)
{
    long n = out_bytes ? SYS(write, 1, out, out_bytes) : -EAGAIN;
    if (n == -EAGAIN) return;
    if (n < 0) n = out_bytes;
    memmove(out, out + n, out_bytes -= n);
    progress_at = now;
}

/* ---- all of it */

/* Tells the peer of changed ports; returns the time until the next scan. */
static int report_ports(long now)
{
    static struct port told[MAX_PORTS], ports[MAX_PORTS];
    static int told_count = -1;
    static long due;
    if (now < due) return due - now;
    due = now + SCAN_MILLIS;
    int count = scan_ports(ports), changed = count != told_count;
    for (int i = 0; i < count; i++) changed |= ports[i].number != told[i].number || ports[i].wide != told[i].wide;
    if (changed) put(VERSION, PORTS, ports, count * sizeof *ports);
    memcpy(told, ports, count * sizeof *ports);
    told_count = count;
    mirror_ports(peer_ports, peer_count); /* a port that was taken may be free now */
    return SCAN_MILLIS;
}

/* After the container's end: whether the peer has all that its programs have sent, or takes no more. */
static int has_drained(long now)
{
    for (int i = 0; i < listener_count; i++) {
        while (accept_client(&listeners[i]));
    }
    if (takes_clients()) stop_listening();
    /* A closed socket has data or its end to be read, so these lead to another relay. */
    if (now - progress_at > QUIET_MILLIS) revisit_connections(ALL_QUIET);
    if (!open_count && !listener_count) {
        if (!out_bytes && !(unconfirmed && peer_answers)) return 1;
        if (!flushing) put(0, FLUSH, 0, 0);
        flushing = 1;
    }
    return now - progress_at > patience_millis();
}

static int turn(void)
{
    static struct pollfd polls[4 + MAX_LISTENERS];
    static long revisit_at;
    long now = millis();
    if (lingering && now >= revisit_at) {
        lingering = 0;
        revisit_at = now + LINGER_MILLIS;
        revisit_connections(TIME_PASSED);
    }
    int timeout = shares_ports && !ending && !peer_gone ? report_ports(now) : -1;
    serve_connections();
    write_peer(now);
    if ((peer_gone && !open_count) || (ending && has_drained(now))) return 0;
    if (ending || lingering) timeout = LINGER_MILLIS;
    if (has_due_connections()) timeout = 0;

    int n = 0, accepts = takes_clients() ? listener_count : 0;
    polls[n++] = (struct pollfd){peer_gone ? -1 : 0, POLLIN, 0};
    polls[n++] = (struct pollfd){out_bytes ? 1 : -1, POLLOUT, 0};
    polls[n++] = (struct pollfd){socket_events, POLLIN, 0};
    polls[n++] = (struct pollfd){ending ? -1 : container, POLLIN, 0};
    for (int i = 0; i < accepts; i++) polls[n++] = (struct pollfd){listeners[i].file, POLLIN, 0};
    SYS(poll, polls, n, timeout);

    for (int i = 0; i < accepts; i++) {
        if (polls[4 + i].revents) accept_client(&listeners[i]);
    }
    if (polls[3].revents) {
        ending = 1;
        progress_at = millis();
        revisit_connections(CONTAINER_ENDED);
    }
    if (polls[2].revents) take_socket_events();
    if (polls[0].revents) read_peer();
    return 1;
}

/* The guest's init stops a container by signalling all processes. */
static void end_if_from_agent(int number, siginfo_t *signal)
{
    if (signal->si_pid == SYS(getppid, 0)) SYS(exit_group, 128 + number);
}

int relay(char **paths, int count)
{
    handle_signal(SIGPIPE, SIG_IGN, 0);
    handle_signal(SIGTERM, (void (*)(int))(void *)end_if_from_agent, SA_SIGINFO | SA_RESTORER);
    container = watch_container(count > 0);
    if (container == -ESRCH) return 0;
    if (container >= 0) delay_end();
    if (!prepare_connections()) fail("the guest has no memory for the relay", "");
    SYS(fcntl, 0, F_SETFL, O_NONBLOCK);
    SYS(fcntl, 1, F_SETFL, O_NONBLOCK);
    shares_ports = !count;
    peer_answers = !shares_ports;
    for (int i = 0; i < count && i < MAX_SOCKETS; i++) {
        if (!listen_at_path(paths[i], i)) fail("cannot mount a socket of the host at ", paths[i]);
    }
    if (count) mark(SOCKETS_READY);
    while (turn());
    return 0;
}

void await_relays(const char *settings)
{
    for (const char *value; (value = next_setting(&settings, 'w'));) {
        int sockets = *value == 's';
        for (long end = millis() + READY_MILLIS; SYS(access, sockets ? SOCKETS_READY : PORTS_READY, 0) < 0;) {
            if (millis() > end) fail(sockets ? "the bound sockets" : "the ports of the shared network", " are not ready after 120 s; the log says why");
            SYS(poll, 0, 0, 5);
        }
    }
}
