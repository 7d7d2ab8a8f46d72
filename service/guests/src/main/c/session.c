/* Programs and their streams: pipes or a terminal here, frames on the port to the host. */
#include "agent.h"

#define SESSIONS 128
#define WINDOW (1 << 20) /* bytes that the host sends before it hears that they were read */
#define BUFFER (2 * WINDOW)
#define OUTPUT_WINDOW (256 * 1024)
#define TELL_BYTES (32 * 1024)
#define LONGEST_PAUSE 1024

struct stream {
    int file; /* -1: closed */
    long room;
    long left; /* what the program has left when it ended; -1 before that */
    int unwanted; /* it is to be closed */
    struct reader *reader; /* the thread that is still in a call on it */
};

struct session {
    int used, terminal, process, ended, status;
    uint32_t id;
    int input; /* our end of the pipe, or the terminal; -1: closed */
    int unread; /* the program's end, which tells how much of it is not read yet */
    int input_ends, within_line;
    unsigned char *buffer; /* input that has no room in the pipe yet: from start to end */
    size_t start, end;
    uint64_t received, written, consumed, told;
    struct stream streams[2];
};

static struct session sessions[SESSIONS];
static int host;
static int keeper; /* the process of the main command; 0: there is none, -1: another agent has it */
static int pause = 1; /* milliseconds until the next look at what was read */
static int quiet;     /* nothing has happened during the last wait */
static int ended_status = -1;
static unsigned char frame[COPY_BYTES] __attribute__((aligned(16)));
unsigned char *const payload = frame + HEADER;

void port_opened(int port)
{
    host = port;
}

void join_other_command(void)
{
    keeper = -1;
}

int main_status(void)
{
    return ended_status;
}

/* A port takes all of a write or nothing; the host always takes what comes. */
void send_frame(uint32_t id, int kind, size_t bytes)
{
    uint32_t second = bytes | (uint32_t)kind << 24;
    memcpy(frame, &id, 4);
    memcpy(frame + 4, &second, 4);
    while (SYS(write, host, frame, bytes + HEADER) == -EAGAIN) {
        struct pollfd wait = {host, POLLOUT, 0};
        SYS(poll, &wait, 1, 100);
    }
}

static void close_file(int *file)
{
    if (*file >= 0) SYS(close, *file);
    *file = -1;
}

static void close_all(struct session *s)
{
    close_file(&s->input);
    close_file(&s->unread);
    close_file(&s->streams[0].file);
    close_file(&s->streams[1].file);
}

/* One whose program has ended may still have output on its way. */
static struct session *find(uint32_t id)
{
    for (struct session *s = sessions; s < sessions + SESSIONS; s++) {
        if (s->used && s->ended < 2 && s->id == id) return s;
    }
    return 0;
}

static void unblock(int file)
{
    SYS(fcntl, file, F_SETFL, SYS(fcntl, file, F_GETFL) | O_NONBLOCK);
}

/* ---- starting */

static void child(int flags, int files[3], const struct program *program)
{
    int priority = 0;
    for (int i = 1; i <= 64; i++) handle_signal(i, SIG_DFL, 0);
    block_signals(0);
    SYS(sched_setscheduler, 0, 0 /* SCHED_OTHER */, &priority);
    SYS(setsid, 0);
    for (int i = 0; i < 3; i++) {
        /* Whoever the program runs as may open its streams once more, by /dev/stdout. */
        if (program->user) SYS(fchown, files[i], program->user->uid, program->user->gid);
        SYS(dup3, files[i], i, 0);
    }
    if (flags & WITH_TERMINAL) SYS(ioctl, 0, TIOCSCTTY, 0);
    become(program);
}

static int open_terminal(int rows, int columns, int files[3])
{
    struct winsize size = {rows, columns, 0, 0};
    int unlocked = 0;
    int master = SYS(open, "/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC, 0);
    if (master < 0) master = SYS(open, "/dev/pts/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC, 0);
    if (master < 0) return master;
    SYS(ioctl, master, TIOCSPTLCK, &unlocked);
    SYS(ioctl, master, TIOCSWINSZ, &size);
    int slave = SYS(ioctl, master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (slave < 0) {
        SYS(close, master);
        return slave;
    }
    files[0] = files[1] = files[2] = slave;
    return master;
}

/* The three ends of the program, above 2 so that none is overwritten by another. */
static int open_pipes(struct session *s, int flags, int files[3])
{
    int ends[2];
    if (flags & WITHOUT_INPUT) {
        files[0] = SYS(open, "/dev/null", O_RDONLY | O_CLOEXEC, 0);
    } else if (SYS(pipe2, ends, O_CLOEXEC) == 0) {
        files[0] = s->unread = ends[0];
        s->input = ends[1];
        unblock(s->input);
    } else {
        return -1;
    }
    for (int i = 0; i < 2; i++) {
        if (SYS(pipe2, ends, O_CLOEXEC) < 0) return -1;
        files[1 + i] = ends[1];
        s->streams[i].file = ends[0];
        unblock(ends[0]);
    }
    return files[0] < 0 ? -1 : 0;
}

static void refuse(uint32_t id, const char *text)
{
    memcpy(payload, text, length(text));
    send_frame(id, ERRORS, length(text));
    memset(payload, 0, 12);
    payload[0] = 126;
    send_frame(id, ENDED, 12);
}

static long fork_for(const struct program *program)
{
    if (!keeper) return SYS(fork, 0);
    return has_setting(program->settings, 'o') ? fork_beside_container(keeper) : fork_into_container(keeper);
}

int session_start(uint32_t id, int flags, int rows, int columns, const struct program *program)
{
    struct session *s = sessions;
    while (s < sessions + SESSIONS && s->used) s++;
    if (s == sessions + SESSIONS) {
        refuse(id, "queztl: too many programs run in the guest.\n");
        return -1;
    }
    unsigned char *buffer = s->buffer;
    if (!buffer) {
        /* Readable and writable; private, anonymous, not reserved: only what is used takes memory. */
        buffer = (unsigned char *)SYS(mmap, 0, BUFFER, 3, 0x4022, -1);
        if ((long)buffer < 0 && (long)buffer > -4096) buffer = 0;
    }
    memset(s, 0, sizeof *s);
    s->buffer = buffer;
    s->id = id;
    s->terminal = flags & WITH_TERMINAL;
    s->input = s->unread = s->streams[0].file = s->streams[1].file = -1;
    int files[3] = {-1, -1, -1};
    int fine = buffer != 0;
    if (fine && s->terminal) {
        int master = open_terminal(rows, columns, files);
        fine = master >= 0;
        if (fine) {
            unblock(master);
            s->input = master;
            s->streams[0].file = SYS(fcntl, master, F_DUPFD_CLOEXEC, 3);
        }
    } else if (fine) {
        fine = open_pipes(s, flags, files) == 0;
    }
    s->process = fine ? fork_for(program) : -1;
    if (s->process == 0) child(flags, files, program);
    if (files[0] != s->unread) close_file(&files[0]);
    if (!s->terminal) {
        close_file(&files[1]);
        close_file(&files[2]);
    }
    if (s->process < 0) {
        close_all(s);
        refuse(id, s->terminal ? "queztl: the guest has no terminal for the program.\n"
                               : "queztl: the guest has no room for another program.\n");
        return -1;
    }
    if (id == MAIN) keeper = s->process;
    s->used = 1;
    for (int i = 0; i < 2; i++) {
        s->streams[i].room = OUTPUT_WINDOW;
        s->streams[i].left = -1;
    }
    return 0;
}

/* ---- input */

static void write_input(struct session *s)
{
    while (s->input >= 0 && s->start < s->end) {
        long n = SYS(write, s->input, s->buffer + s->start, s->end - s->start);
        if (n == -EAGAIN) return;
        if (n < 0) {
            s->start = s->end; /* the terminal has no reader any more */
            break;
        }
        s->start += n;
        s->written += n;
    }
    if (s->start < s->end || s->input < 0) return;
    s->start = s->end = 0;
    if (s->input_ends && s->terminal) {
        /* Within a line, the first only hands over what there is of it. */
        SYS(write, s->input, "\4\4", s->within_line ? 2 : 1);
        s->input_ends = 0;
    } else if (s->input_ends) {
        close_file(&s->input);
    }
}

static void take_input(struct session *s, const unsigned char *data, size_t bytes)
{
    if (s->end + bytes > BUFFER) {
        memmove(s->buffer, s->buffer + s->start, s->end - s->start);
        s->end -= s->start;
        s->start = 0;
    }
    if (s->end + bytes > BUFFER) return; /* more than the host may send */
    memcpy(s->buffer + s->end, data, bytes);
    s->end += bytes;
    s->received += bytes;
    if (bytes) s->within_line = data[bytes - 1] != '\n';
    pause = 1;
}

static void look_what_is_read(struct session *s)
{
    int waiting = 0;
    if (s->unread >= 0) SYS(ioctl, s->unread, FIONREAD, &waiting);
    uint64_t now = s->written - waiting;
    if (now > s->consumed) {
        s->consumed = now;
        pause = 1;
    }
}

static void tell_what_is_read(struct session *s)
{
    look_what_is_read(s);
    if (s->consumed >= s->told + TELL_BYTES ||
        (s->consumed > s->told && (quiet || s->consumed == s->received))) {
        s->told = s->consumed;
        memcpy(payload, &s->told, 8);
        send_frame(s->id, CONSUMED, 8);
    }
}

/* ---- output */

static long read_output(struct session *s, struct stream *t, long most)
{
    struct pollfd now = {t->file, POLLIN, 0};
    if (s->terminal) return SYS(read, t->file, payload, most);
    /* Unlike a read, a poll needs no lock. */
    if (!t->reader && SYS(poll, &now, 1, 0) == 0) return -EAGAIN;
    if (!t->reader && !(now.revents & POLLIN)) return 0;
    return call_pipe(&t->reader, t->file, most, &t->left);
}

/* The first call may only complete an earlier read. */
static void close_unwanted(struct stream *t)
{
    long unmeasured = 0;
    if (t->unwanted && t->reader) call_pipe(&t->reader, -1, 0, &unmeasured);
    if (!t->unwanted || t->reader) return;
    if (t->file >= 0) call_pipe(&t->reader, t->file, 0, &unmeasured);
    t->file = -1;
}

/* True if there is no more of it, for now or for ever. */
static int pass_output(struct session *s, int which)
{
    struct stream *t = &s->streams[which];
    while (t->file >= 0 && t->left != 0 && !t->unwanted) {
        long most = COPY_BYTES - HEADER;
        if (t->room <= 0) return 0;
        if (most > t->room) most = t->room;
        if (t->left > 0 && most > t->left) most = t->left;
        int begun = t->reader != 0; /* so it may have missed the program's last output */
        long n = read_output(s, t, most);
        if (n == -EINPROGRESS) return 0;
        if (n == -EAGAIN && begun) continue;
        if (n == -EAGAIN) return 1;
        if (n <= 0) {
            close_file(&t->file);
            return 1;
        }
        if (s->terminal && n > 1 && n < most && payload[n - 1] != '\n') {
            /* A terminal passes on a line's text before its end, which clients expect with it. */
            struct pollfd more = {t->file, POLLIN, 0};
            long rest = SYS(poll, &more, 1, 10) > 0 ? SYS(read, t->file, payload + n, most - n) : 0;
            if (rest > 0) n += rest;
        }
        t->room -= n;
        if (t->left > 0) t->left -= n < t->left ? n : t->left;
        send_frame(s->id, which ? ERRORS : OUTPUT, n);
        if (n < most && !s->terminal && !begun) return 1;
    }
    return 1;
}

/* What a program has left running in the background writes to nobody, and is not stopped by that. */
static void drop_output(struct session *s)
{
    for (int i = 0; i < 2; i++) {
        struct stream *t = &s->streams[i];
        if (t->file < 0 || t->unwanted) continue;
        long n = read_output(s, t, COPY_BYTES - HEADER);
        if (n != -EAGAIN && n != -EINPROGRESS && n <= 0) close_file(&t->file);
    }
    s->used = s->streams[0].file >= 0 || s->streams[1].file >= 0 || s->streams[0].reader || s->streams[1].reader;
}

/* ---- the end */

static void reap(void)
{
    int status, process;
    while ((process = call(__NR_wait4, -1, (long)&status, 1 /* WNOHANG */, 0, 0)) > 0) {
        for (struct session *s = sessions; s < sessions + SESSIONS; s++) {
            if (!s->used || s->ended || s->process != process) continue;
            s->ended = 1;
            s->status = exit_status(status);
            s->streams[0].left = s->streams[1].left = s->terminal ? OUTPUT_WINDOW : TO_MEASURE;
        }
    }
}

static void finish(struct session *s)
{
    uint32_t status = s->status;
    if (s->id == MAIN && command_process() < 0) await_connections(); /* as a container's keeper does */
    look_what_is_read(s);
    memcpy(payload, &status, 4);
    memcpy(payload + 4, &s->consumed, 8);
    send_frame(s->id, ENDED, 12);
    if (s->id == MAIN) ended_status = s->status;
    s->told = s->received = s->consumed;
    s->ended = 2;
    close_file(&s->input);
    close_file(&s->unread);
    if (s->terminal) close_all(s);
    drop_output(s);
}

/* ---- all of it */

static void serve(struct session *s)
{
    close_unwanted(&s->streams[0]);
    close_unwanted(&s->streams[1]);
    if (s->ended == 2) {
        drop_output(s);
        return;
    }
    if (!s->ended) {
        write_input(s);
        tell_what_is_read(s);
    }
    int done = pass_output(s, 0) & pass_output(s, 1);
    if (s->ended && done) finish(s);
}

int session_serve(void)
{
    reap();
    for (struct session *s = sessions; s < sessions + SESSIONS; s++) {
        if (s->used) serve(s);
    }
    return ended_status >= 0;
}

static int add(struct pollfd *polls, int n, int file, int events)
{
    if (file < 0) return n;
    polls[n] = (struct pollfd){file, events, 0};
    return n + 1;
}

/* Waits until there is something to do; true if the host has sent something. */
int session_wait(int signals)
{
    static struct pollfd polls[2 + 3 * SESSIONS];
    int unread = 0;
    int n = add(polls, 0, host, POLLIN);
    n = add(polls, n, signals, POLLIN);
    for (struct session *s = sessions; s < sessions + SESSIONS; s++) {
        if (!s->used) continue;
        if (s->start < s->end) n = add(polls, n, s->input, POLLOUT);
        for (int i = 0; i < 2; i++) {
            struct stream *t = &s->streams[i];
            if (!t->reader && (t->room > 0 || s->ended == 2)) n = add(polls, n, t->file, POLLIN);
        }
        unread |= s->consumed < s->received;
    }
    /* Nothing tells that somebody has read from a pipe that was not full. */
    long ready = SYS(poll, polls, n, unread ? pause : -1);
    quiet = ready == 0;
    if (quiet && pause < LONGEST_PAUSE) pause *= 2;
    if (polls[0].revents & POLLHUP) SYS(poll, 0, 0, 10); /* the host comes in a moment */
    return polls[0].revents & POLLIN;
}

static uint32_t number(const unsigned char *data, int index)
{
    uint32_t value;
    memcpy(&value, data + 4 * index, 4);
    return value;
}

void session_frame(uint32_t id, int kind, unsigned char *data, size_t bytes)
{
    struct session *s = find(id);
    if (!s || (s->ended && kind != ROOM && kind != READER_GONE)) return;
    switch (kind) {
    case INPUT:
        take_input(s, data, bytes);
        break;
    case END_OF_INPUT:
        s->input_ends = 1;
        break;
    case SIGNAL:
        if (bytes >= 8 && id == MAIN) {
            signal_command(s->process, number(data, 0));
        } else if (bytes >= 4) {
            SYS(kill, bytes >= 8 ? s->process : -s->process, number(data, 0));
        }
        break;
    case RESIZE:
        if (bytes >= 4 && s->terminal) {
            struct winsize size = {data[0] | data[1] << 8, data[2] | data[3] << 8, 0, 0};
            SYS(ioctl, s->input, TIOCSWINSZ, &size);
        }
        break;
    case ROOM:
        if (bytes >= 8) s->streams[number(data, 0) & 1].room += number(data, 1);
        break;
    case READER_GONE:
        if (bytes >= 4 && !s->terminal) s->streams[number(data, 0) & 1].unwanted = 1;
        if (s->terminal) close_all(s); /* it hangs up */
        break;
    }
}
