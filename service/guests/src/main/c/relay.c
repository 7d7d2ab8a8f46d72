/*
 * The relay's connections. Its standard input and output lead to the peer: the host, or the relay of
 * another guest. It never blocks on either, so two relays cannot wait for each other.
 */
#include "relay.h"

/* Frames: connection[4], length[3], kind[1], then so many bytes; numbers are little-endian. */
enum kind {
    PORTS = 1, /* all ports on which the sender's side listens */
    OPEN,      /* target[4] */
    DATA,
    MORE,  /* bytes[4]: the sender takes so many more */
    END,   /* no more data follows */
    CLOSE, /* nor does the sender take any */
};

#define OWN 0x80000000 /* in a connection's number: the sender of the frame has opened it */
#define CONNECTIONS 512
#define WINDOW (64 * 1024)
#define MAX_DATA (32 * 1024 - HEADER)
#define OUT_PAUSE (128 * 1024) /* sockets are not read while so much waits for the peer */
#define SCAN_MILLIS 250
#define READY_MILLIS 120000
#define MSG_NOSIGNAL 0x4000

struct connection {
    uint32_t id; /* as in the frames to the peer; 0: unused */
    int file;
    int read_all, peer_ended, peer_closed, shut, broken;
    long room;         /* what the peer takes */
    size_t start, end; /* what the socket has not taken yet */
    size_t taken;      /* what it has, of which the peer does not know */
};

static struct connection connections[CONNECTIONS];
static unsigned char (*buffers)[WINDOW];
static int used_slots, open_count;
static unsigned char in[2 * (HEADER + MAX_DATA)], out[8 * OUT_PAUSE];
static size_t in_bytes, out_bytes;
static int shares_ports;
static struct port peer_ports[MAX_PORTS];
static int peer_count;

static void __attribute__((noreturn)) fail(const char *what, const char *name)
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

/* A null payload is in its place already. */
static void put(uint32_t id, int kind, const void *data, size_t bytes)
{
    uint32_t header[2] = {id, bytes | kind << 24};
    if (out_bytes + HEADER + bytes > sizeof out) fail("the relay's peer does not read", "");
    memcpy(out + out_bytes, header, HEADER);
    if (data) memcpy(out + out_bytes + HEADER, data, bytes);
    out_bytes += HEADER + bytes;
}

/* ---- connections */

static void add(uint32_t id, int file)
{
    int slot = 0, on = 1;
    while (connections[slot].id) slot++;
    if (slot == used_slots) used_slots++;
    open_count++;
    connections[slot] = (struct connection){.id = id, .file = file, .room = WINDOW};
    SYS(setsockopt, file, 6 /* IPPROTO_TCP */, 1 /* TCP_NODELAY */, &on, sizeof on);
}

static void drop(struct connection *c)
{
    if (!c->peer_closed) put(c->id, CLOSE, 0, 0);
    SYS(close, c->file);
    c->id = 0;
    open_count--;
    while (used_slots && !connections[used_slots - 1].id) used_slots--;
}

static void accept_client(const struct listener *listener)
{
    static uint32_t last;
    int file = open_count < CONNECTIONS ? SYS(accept4, listener->file, 0, 0, O_NONBLOCK | O_CLOEXEC) : -1;
    if (file < 0) return;
    add(++last | OWN, file);
    put(last | OWN, OPEN, &listener->target, 4);
}

static void write_socket(struct connection *c)
{
    while (!c->broken && c->start < c->end) {
        long n = SYS(sendto, c->file, buffers[c - connections] + c->start, c->end - c->start, MSG_NOSIGNAL, 0);
        if (n == -EAGAIN) break;
        c->broken = n < 0;
        if (n > 0) c->start += n, c->taken += n;
    }
    if (c->taken >= WINDOW / 2) {
        uint32_t more = c->taken;
        put(c->id, MORE, &more, 4);
        c->taken = 0;
    }
    if (c->broken || c->start == c->end) c->start = c->end = 0;
    if (!c->end && c->peer_ended && !c->shut++) SYS(shutdown, c->file, 1 /* SHUT_WR */);
}

static int may_read(const struct connection *c)
{
    return !c->read_all && !c->peer_closed && c->room > 0 && out_bytes < OUT_PAUSE;
}

static void read_socket(struct connection *c)
{
    long n = SYS(read, c->file, out + out_bytes + HEADER, c->room < MAX_DATA ? c->room : MAX_DATA);
    if (n > 0) {
        c->room -= n;
        put(c->id, DATA, 0, n);
    } else if (n != -EAGAIN) {
        c->read_all = 1;
        c->broken |= n < 0;
        put(c->id, END, 0, 0);
    }
}

static void serve(struct connection *c, int events)
{
    if (events & (POLLIN | POLLHUP | POLLERR) && may_read(c)) read_socket(c);
    if (c->read_all && events & (POLLHUP | POLLERR)) c->broken = 1;
    write_socket(c);
    if (c->peer_closed ? !c->end : c->read_all && (c->broken || c->shut)) drop(c);
}

/* ---- frames */

static void take_data(struct connection *c, const unsigned char *data, size_t bytes)
{
    unsigned char *buffer = buffers[c - connections];
    if (c->end + bytes > WINDOW) {
        memmove(buffer, buffer + c->start, c->end - c->start);
        c->end -= c->start;
        c->start = 0;
    }
    if (c->end + bytes > WINDOW) fail("the relay's peer has exceeded its window", "");
    memcpy(buffer + c->end, data, bytes);
    c->end += bytes;
}

static void take_frame(uint32_t id, int kind, const unsigned char *data, size_t bytes)
{
    uint32_t number = 0;
    if (bytes >= 4) memcpy(&number, data, 4);
    if (kind == PORTS && shares_ports && bytes <= sizeof peer_ports) {
        memcpy(peer_ports, data, bytes);
        peer_count = bytes / sizeof *peer_ports;
        mirror_ports(peer_ports, peer_count);
        mark(PORTS_READY);
    }
    if (!id) return;
    if (kind == OPEN) {
        int file = open_count < CONNECTIONS ? connect_to_port(number) : -1;
        if (file < 0) put(id, CLOSE, 0, 0);
        else add(id, file);
        return;
    }
    for (struct connection *c = connections; c < connections + used_slots; c++) {
        if (c->id != id) continue;
        if (kind == DATA) take_data(c, data, bytes);
        if (kind == MORE) c->room += number;
        c->peer_ended |= kind == END;
        c->peer_closed |= kind == CLOSE;
        return;
    }
}

/* False at the end of the input. */
static int read_peer(void)
{
    long n = SYS(read, 0, in + in_bytes, sizeof in - in_bytes);
    if (n <= 0) return n == -EAGAIN;
    in_bytes += n;
    size_t at = 0;
    while (in_bytes - at >= HEADER) {
        uint32_t header[2];
        memcpy(header, in + at, HEADER);
        size_t bytes = header[1] & 0xffffff;
        if (bytes > MAX_DATA) fail("the relay's peer has sent a frame that is too long", "");
        if (in_bytes - at < HEADER + bytes) break;
        take_frame(header[0] ^ OWN, header[1] >> 24, in + at + HEADER, bytes);
        at += HEADER + bytes;
    }
    memmove(in, in + at, in_bytes -= at);
    return 1;
}

/* False if the peer is gone. */
static int write_peer(void)
{
    long n = out_bytes ? SYS(write, 1, out, out_bytes) : 0;
    if (n > 0) memmove(out, out + n, out_bytes -= n);
    return n >= 0 || n == -EAGAIN;
}

/* ---- all of it */

static long millis(void)
{
    long now[2];
    SYS(clock_gettime, 1 /* CLOCK_MONOTONIC */, now);
    return now[0] * 1000 + now[1] / 1000000;
}

/* Tells the peer of changed ports; returns the time until the next scan. */
static int report_ports(void)
{
    static struct port told[MAX_PORTS], ports[MAX_PORTS];
    static int told_count = -1;
    static long due;
    long now = millis();
    if (now < due) return due - now;
    due = now + SCAN_MILLIS;
    int count = scan_ports(ports), changed = count != told_count;
    for (int i = 0; i < count; i++) changed |= ports[i].number != told[i].number || ports[i].wide != told[i].wide;
    if (changed) put(0, PORTS, ports, count * sizeof *ports);
    memcpy(told, ports, count * sizeof *ports);
    told_count = count;
    mirror_ports(peer_ports, peer_count); /* a port that was taken may be free now */
    return SCAN_MILLIS;
}

static int turn(void)
{
    static struct pollfd polls[2 + CONNECTIONS + MAX_LISTENERS];
    int timeout = shares_ports ? report_ports() : -1;
    if (!write_peer()) return 0;
    int slots = used_slots, n = 0;
    polls[n++] = (struct pollfd){0, POLLIN, 0};
    polls[n++] = (struct pollfd){out_bytes ? 1 : -1, POLLOUT, 0};
    for (struct connection *c = connections; c < connections + slots; c++) {
        int events = (may_read(c) ? POLLIN : 0) | (c->end ? POLLOUT : 0);
        /* Without events, poll still reports the hang-up of a socket that has been read to its end. */
        polls[n++] = (struct pollfd){c->id && (events || c->read_all) ? c->file : -1, events, 0};
    }
    int accepts = open_count < CONNECTIONS && out_bytes < OUT_PAUSE ? listener_count : 0;
    for (int i = 0; i < accepts; i++) polls[n++] = (struct pollfd){listeners[i].file, POLLIN, 0};
    SYS(poll, polls, n, timeout);

    for (int i = 0; i < accepts; i++) {
        if (polls[2 + slots + i].revents) accept_client(&listeners[i]);
    }
    if (polls[0].revents && !read_peer()) return 0;
    /* Each turn begins with another connection, so that a busy one does not take all the output. */
    static unsigned first;
    first++;
    for (int i = 0, count = used_slots; i < count; i++) {
        int slot = (first + i) % count;
        if (connections[slot].id) serve(&connections[slot], slot < slots ? polls[2 + slot].revents : 0);
    }
    return 1;
}

int relay(char **paths, int count)
{
    uint64_t files[2] = {4096, 4096};
    SYS(setrlimit, 7 /* RLIMIT_NOFILE */, files);
    /* Readable and writable; private, anonymous, not reserved: only what is used takes memory. */
    buffers = (void *)SYS(mmap, 0, CONNECTIONS * WINDOW, 3, 0x4022, -1);
    if ((long)buffers < 0) fail("the guest has no memory for the relay", "");
    SYS(fcntl, 0, F_SETFL, O_NONBLOCK);
    SYS(fcntl, 1, F_SETFL, O_NONBLOCK);
    shares_ports = !count;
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
