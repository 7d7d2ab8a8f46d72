/* The relay's connections: each is a socket of this guest, and a stream of frames to and from the peer. */
#include "relay.h"
#include <linux/eventpoll.h>

#define WINDOW (64 * 1024)
#define MOST_HELD (64 << 20)      /* beyond the windows, for a peer that is about to end */
#define MOST_DISCARDED (64 << 20) /* a program that only writes must learn at last that its data goes nowhere */
#define SPARE_FILES (MAX_LISTENERS + 16)
#define BUCKETS 4096
#define MSG_NOSIGNAL 0x4000

struct connection {
    uint32_t id; /* as in the frames to the peer; 0: unused */
    struct connection *same_bucket, *next_due;
    char due, connected, readable, read_all, shut, told_last;
    char broken, reset; /* nothing can be written; the end of what is read is no orderly one */
    char peer_last, peer_ended, peer_closed;
    long room, allowed; /* what the peer takes, and what it may send */
    long discarded;
    unsigned char *buffer;
    size_t capacity, start, end; /* what the socket has not taken yet */
};

int socket_events, open_count, lingering;
static struct connection *connections; /* by descriptor */
static struct connection *buckets[BUCKETS], *first_due, *last_due;
static int most_open, highest_file, ending;
static size_t held;

static int file_of(const struct connection *c)
{
    return c - connections;
}

int prepare_connections(void)
{
    uint64_t files[2] = {1 << 20, 1 << 20};
    if (SYS(setrlimit, 7 /* RLIMIT_NOFILE */, files) < 0) {
        SYS(getrlimit, 7, files);
        files[0] = files[1];
        SYS(setrlimit, 7, files);
    }
    most_open = files[0] - SPARE_FILES;
    /* Readable and writable; private, anonymous, not reserved: only what is used takes memory. */
    connections = (void *)SYS(mmap, 0, files[0] * sizeof *connections, 3, 0x4022, -1);
    socket_events = SYS(epoll_create1, 0);
    return (long)connections > 0 && socket_events >= 0;
}

static void schedule(struct connection *c)
{
    if (c->due) return;
    c->due = 1;
    c->next_due = 0;
    *(first_due ? &last_due->next_due : &first_due) = c;
    last_due = c;
}

/* Without it, a socket that is closed, also by the death of this process, is reset. */
static void set_orderly(int file, int orderly)
{
    int linger[2] = {!orderly, 0};
    SYS(setsockopt, file, 1 /* SOL_SOCKET */, 13 /* SO_LINGER */, linger, sizeof linger);
}

static int add(uint32_t id, int file, int connected)
{
    struct epoll_event event = {EPOLLIN | EPOLLOUT | EPOLLET, file};
    int on = 1;
    set_orderly(file, 0);
    if (SYS(epoll_ctl, socket_events, EPOLL_CTL_ADD, file, &event) < 0) {
        SYS(close, file);
        return 0;
    }
    SYS(setsockopt, file, 6 /* IPPROTO_TCP */, 1 /* TCP_NODELAY */, &on, sizeof on);
    connections[file] = (struct connection){.id = id, .same_bucket = buckets[id % BUCKETS], .connected = connected,
                                            .readable = 1, .room = WINDOW, .allowed = WINDOW};
    buckets[id % BUCKETS] = &connections[file];
    if (file > highest_file) highest_file = file;
    open_count++;
    return 1;
}

static void discard_buffer(struct connection *c)
{
    held -= c->end - c->start;
    c->start = c->end = 0;
}

static void drop(struct connection *c)
{
    struct connection **link = &buckets[c->id % BUCKETS];
    while (*link != c) link = &(*link)->same_bucket;
    *link = c->same_bucket;
    if (!c->peer_closed) put(c->id, CLOSE, 0, 0);
    if (c->shut) set_orderly(file_of(c), 1);
    SYS(close, file_of(c));
    discard_buffer(c);
    if (c->buffer) SYS(munmap, c->buffer, c->capacity);
    c->id = 0;
    open_count--;
}

int takes_clients(void)
{
    return open_count < most_open && has_output_room();
}

int accept_client(const struct listener *listener)
{
    static uint32_t last;
    int file = takes_clients() ? SYS(accept4, listener->file, 0, 0, O_NONBLOCK | O_CLOEXEC) : -1;
    if (file >= 0 && add(++last | OWN, file, 1)) put(last | OWN, OPEN, &listener->target, 4);
    return file >= 0;
}

/* ---- to the socket */

/* Returns the bytes that are written, or have no use any more. */
static size_t send_bytes(struct connection *c, const unsigned char *data, size_t bytes)
{
    size_t done = 0;
    while (!c->broken && c->connected && done < bytes) {
        long n = SYS(sendto, file_of(c), data + done, bytes - done, MSG_NOSIGNAL, 0);
        if (n == -EAGAIN) break;
        if (n > 0) done += n;
        c->broken = n < 0;
        c->reset |= n < 0 && n != -EPIPE;
    }
    return c->broken ? bytes : done;
}

static int make_room(struct connection *c, size_t bytes)
{
    if (c->end + bytes <= c->capacity) return 1;
    size_t waiting = c->end - c->start;
    if (waiting + bytes <= c->capacity && (waiting <= c->start || c->capacity == WINDOW)) {
        memmove(c->buffer, c->buffer + c->start, waiting);
        c->start = 0;
        c->end = waiting;
        return 1;
    }
    size_t capacity = c->buffer ? 2 * c->capacity : WINDOW;
    long buffer = c->buffer ? SYS(mremap, c->buffer, c->capacity, capacity, 1 /* MREMAP_MAYMOVE */)
                            : SYS(mmap, 0, capacity, 3, 0x4022, -1);
    if (buffer < 0) return 0;
    c->buffer = (unsigned char *)buffer;
    c->capacity = capacity;
    return 1;
}

static void take_data(struct connection *c, const unsigned char *data, size_t bytes)
{
    if ((c->allowed -= bytes) < 0) fail("the relay's peer has exceeded its window", "");
    /* Data would make a closed socket reset its connection, and drop what it has not sent. */
    c->broken |= ending;
    size_t done = c->end ? 0 : send_bytes(c, data, bytes), rest = bytes - done;
    if (!rest) return;
    if (!make_room(c, rest)) {
        c->broken = c->reset = c->read_all = 1;
        return;
    }
    memcpy(c->buffer + c->end, data + done, rest);
    c->end += rest;
    held += rest;
}

static void write_socket(struct connection *c)
{
    size_t done = send_bytes(c, c->buffer + c->start, c->end - c->start);
    c->start += done;
    held -= done;
    if (c->start < c->end) return;
    c->start = c->end = 0;
    if (c->peer_ended && c->connected && !c->broken && !c->shut) {
        c->shut = 1;
        SYS(shutdown, file_of(c), 1 /* SHUT_WR */);
    }
}

static void grant(struct connection *c)
{
    long waiting = c->peer_last && held < MOST_HELD ? 0 : c->end - c->start;
    long more = WINDOW - c->allowed - waiting;
    if (more < WINDOW / 2 || c->broken) return;
    c->allowed += more;
    put(c->id, MORE, &more, 4);
}

/* ---- from the socket */

/* Reads once into the place of the next frame's payload, and returns the bytes. */
static long read_socket(struct connection *c, long most)
{
    if (!c->readable || c->read_all || most <= 0) return 0;
    long n = SYS(read, file_of(c), next_payload(), most < MAX_DATA ? most : MAX_DATA);
    if (n > 0) return n;
    c->readable = 0;
    if (n == -EAGAIN) return 0;
    c->read_all = 1;
    if (n < 0) c->broken = c->reset = 1;
    if (!c->reset && !c->peer_closed) put(c->id, END, 0, 0);
    return 0;
}

/* Linux discards a socket's unsent data when it resets, as it also does if data comes to a closed socket. */
static int is_delivered(struct connection *c)
{
    int unsent = 0;
    if (c->broken || c->discarded > MOST_DISCARDED || (c->shut && c->read_all)) return 1;
    if (c->end || !c->connected) return 0;
    SYS(ioctl, file_of(c), TIOCOUTQ, &unsent);
    lingering |= unsent != 0;
    return !unsent;
}

/* Returns whether the socket may have more to read. */
static int serve(struct connection *c)
{
    c->broken |= ending;
    write_socket(c);
    if (c->peer_closed) {
        long n = read_socket(c, MAX_DATA);
        c->discarded += n;
        if (is_delivered(c)) drop(c);
        return n > 0;
    }
    if (c->broken && !c->told_last) put(c->id, LAST, 0, 0);
    c->told_last = c->broken;
    grant(c);
    long n = read_socket(c, c->room);
    c->room -= n;
    if (n) put(c->id, DATA, 0, n);
    if (c->broken ? c->read_all || c->peer_last : c->read_all && c->shut) drop(c);
    return n > 0;
}

int has_due_connections(void)
{
    return first_due && has_output_room();
}

void serve_connections(void)
{
    /* A busy connection goes to the end of the queue, so that it does not take all the output. */
    for (int left = open_count; left && has_due_connections(); left--) {
        struct connection *c = first_due;
        first_due = c->next_due;
        c->due = 0;
        if (serve(c) && c->id) schedule(c);
    }
}

/* ---- events */

void take_socket_events(void)
{
    static struct epoll_event events[256];
    long count = SYS(epoll_wait, socket_events, events, 256, 0);
    for (long i = 0; i < count; i++) {
        struct connection *c = &connections[events[i].data];
        c->readable |= (events[i].events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0;
        c->connected |= (events[i].events & EPOLLOUT) != 0;
        c->broken |= (events[i].events & EPOLLERR) || (events[i].events & EPOLLHUP && !c->shut);
        schedule(c);
    }
}

void take_connection_frame(uint32_t id, int kind, const unsigned char *data, size_t bytes)
{
    uint32_t number = 0;
    if (bytes >= 4) memcpy(&number, data, 4);
    if (kind == OPEN) {
        int file = open_count < most_open && !ending ? connect_to_port(number) : -1;
        if (file < 0 || !add(id, file, 0)) put(id, CLOSE, 0, 0);
        return;
    }
    struct connection *c = buckets[id % BUCKETS];
    while (c && c->id != id) c = c->same_bucket;
    if (!c) return;
    if (kind == DATA) take_data(c, data, bytes);
    if (kind == MORE) c->room += number;
    c->peer_last |= kind == LAST;
    c->peer_ended |= kind == END;
    c->peer_closed |= kind == CLOSE;
    schedule(c);
}

void revisit_connections(enum cause cause)
{
    ending |= cause == CONTAINER_ENDED;
    take_socket_events();
    for (struct connection *c = connections; c <= connections + highest_file; c++) {
        if (!c->id || (cause == TIME_PASSED && !c->peer_closed)) continue;
        if (cause == ALL_QUIET && (c->readable || c->due)) continue;
        if (cause == ALL_QUIET) c->reset = c->read_all = 1;
        c->peer_closed |= cause == PEER_GONE;
        schedule(c);
    }
}
