/*
 * One end of many TCP and UDP streams, for ContainerStreamsTest. It runs on the host and in containers,
 * reads a request from each line of its input, and answers with one line; "0" if there is nothing to say.
 *
 *   listen PORT|PATH       listens; a port also echoes datagrams
 *   connect N HOST PORT    opens stream N, to a Unix socket if HOST is a path; -1 if it cannot
 *   accept N PORT|PATH     takes stream N from a listener; -1 if there is none yet
 *   write N BYTES          sends so many more bytes of the stream's pattern
 *   end N                  closes the sending side after them
 *   pace N BYTES           reads at most so many every 10 ms; -1 for no limit
 *   halt N                 writes nothing more
 *   state N                "written confirmed arrived end wrong"; the end is 0, 1 (orderly) or 2 (a reset)
 *   close N, reset N       closes the socket
 *   ping HOST PORT BYTES   1 if a datagram has come back within a second
 *   exit
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define STREAMS 8192
#define LISTENERS 8
#define PERIOD 100003
#define CHUNK 65536

static struct stream {
    int file, ends, shut, end, failed, wrong; /* the file is 0 if it is unused */
    long wanted, written, arrived, pace, budget;
} streams[STREAMS];

static struct listener {
    char name[108];
    int file, echo;
} listeners[LISTENERS];

static int stream_count, listener_count;
static unsigned char pattern[PERIOD + CHUNK], scratch[CHUNK];

static unsigned char *pattern_at(const struct stream *s, long position)
{
    return pattern + ((s - streams) * 7919 + position) % PERIOD;
}

/* Binds or connects a new socket; returns -1 if that fails. */
static int open_socket(int type, const char *host, int port, int listens)
{
    struct sockaddr_in inet = {AF_INET, htons(port), {inet_addr(host)}};
    struct sockaddr_un local = {AF_UNIX};
    strncpy(local.sun_path, host, sizeof local.sun_path - 1);
    struct sockaddr *address = *host == '/' ? (void *)&local : (void *)&inet;
    socklen_t size = *host == '/' ? sizeof local : sizeof inet;
    int file = socket(address->sa_family, type, 0), on = 1;
    setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if ((listens ? bind(file, address, size) : connect(file, address, size)) == 0) return file;
    close(file);
    return -1;
}

static int listen_at(const char *name, const char *host)
{
    struct listener *l = &listeners[listener_count++];
    strcpy(l->name, name);
    l->file = open_socket(SOCK_STREAM | SOCK_NONBLOCK, *name == '/' ? name : host, atoi(name), 1);
    l->echo = *name == '/' ? -1 : open_socket(SOCK_DGRAM | SOCK_NONBLOCK, host, atoi(name), 1);
    return listen(l->file, 1024);
}

static int accept_at(const char *name)
{
    struct listener *l = listeners;
    while (strcmp(l->name, name)) l++;
    struct pollfd client = {l->file, POLLIN};
    poll(&client, 1, 10);
    return accept(l->file, 0, 0);
}

static int add(struct stream *s, int file)
{
    if (file < 0) return -1;
    fcntl(file, F_SETFL, O_NONBLOCK);
    *s = (struct stream){.file = file, .pace = -1};
    if (s - streams >= stream_count) stream_count = s - streams + 1;
    return 0;
}

static int ping(const char *host, int port, int bytes)
{
    struct pollfd answer = {open_socket(SOCK_DGRAM, host, port, 0), POLLIN};
    int same = send(answer.fd, pattern, bytes, 0) == bytes && poll(&answer, 1, 1000) > 0 &&
               recv(answer.fd, scratch, CHUNK, 0) == bytes && !memcmp(scratch, pattern, bytes);
    close(answer.fd);
    return same;
}

static void echo(int file)
{
    struct sockaddr_in from;
    socklen_t size = sizeof from;
    long n = recvfrom(file, scratch, CHUNK, 0, (void *)&from, &size);
    if (n >= 0) sendto(file, scratch, n, 0, (void *)&from, size);
}

static void print_state(const struct stream *s)
{
    int unconfirmed = 0;
    ioctl(s->file, TIOCOUTQ, &unconfirmed);
    printf("%ld %ld %ld %d %d\n", s->written, s->written - unconfirmed, s->arrived, s->end, s->wrong);
}

static void obey(const char *line, const char *own_address)
{
    char verb[16], a[108] = "", b[108] = "", c[16] = "";
    int result = 0;
    sscanf(line, "%15s %107s %107s %15s", verb, a, b, c);
    struct stream *s = &streams[atoi(a) % STREAMS];
    if (!strcmp(verb, "exit")) exit(0);
    if (!strcmp(verb, "state")) return print_state(s);
    if (!strcmp(verb, "listen")) result = listen_at(a, own_address);
    if (!strcmp(verb, "connect")) result = add(s, open_socket(SOCK_STREAM, b, atoi(c), 0));
    if (!strcmp(verb, "accept")) result = add(s, accept_at(b));
    if (!strcmp(verb, "ping")) result = ping(a, atoi(b), atoi(c));
    if (!strcmp(verb, "write")) s->wanted += atol(b);
    if (!strcmp(verb, "end")) s->ends = 1;
    if (!strcmp(verb, "pace")) s->pace = s->budget = atol(b);
    if (!strcmp(verb, "halt")) s->wanted = s->written, s->ends = 0;
    if (!strcmp(verb, "reset")) setsockopt(s->file, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    if (!strcmp(verb, "reset") || !strcmp(verb, "close")) close(s->file), s->file = 0;
    printf("%d\n", result);
}

static int wants(struct stream *s)
{
    if (s->ends && s->written == s->wanted && !s->shut++) shutdown(s->file, SHUT_WR);
    return (!s->end && (s->pace < 0 || s->budget > 0) ? POLLIN : 0) | (!s->failed && s->written < s->wanted ? POLLOUT : 0);
}

static void serve(struct stream *s, int events)
{
    if (events & POLLIN) {
        long n = read(s->file, scratch, s->pace < 0 || s->budget > CHUNK ? CHUNK : s->budget);
        if (n > 0) {
            s->wrong |= memcmp(scratch, pattern_at(s, s->arrived), n) != 0;
            s->arrived += n;
            s->budget -= n;
        } else if (n == 0 || errno != EAGAIN) {
            /* Linux reports a reset once, perhaps to a write. */
            s->end = n < 0 || s->failed == ECONNRESET ? 2 : 1;
        }
    }
    if (events & POLLOUT) {
        long rest = s->wanted - s->written;
        long n = send(s->file, pattern_at(s, s->written), rest < CHUNK ? rest : CHUNK, MSG_NOSIGNAL);
        if (n > 0) s->written += n;
        else if (errno != EAGAIN) s->failed = errno;
    }
}

/* The argument is the address to listen on. */
int main(int count, char **words)
{
    static struct pollfd polls[1 + LISTENERS + STREAMS];
    static char input[4096];
    struct pollfd *of_streams = polls + 1 + LISTENERS;
    struct rlimit files;
    long tick = 0, used = 0;
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    for (int i = 0; i < PERIOD + CHUNK; i++) pattern[i] = i < PERIOD ? (i * 2654435761u ^ i * (unsigned)i) >> 13 : pattern[i - PERIOD];
    for (;;) {
        struct timespec now;
        clock_gettime(CLOCK_MONOTONIC, &now);
        long before = tick;
        int paced = 0, polled = stream_count;
        tick = now.tv_sec * 100 + now.tv_nsec / 10000000;
        polls[0] = (struct pollfd){0, POLLIN};
        for (int i = 0; i < LISTENERS; i++) polls[1 + i] = (struct pollfd){i < listener_count ? listeners[i].echo : -1, POLLIN};
        for (int i = 0; i < polled; i++) {
            struct stream *s = &streams[i];
            if (tick != before) s->budget = s->pace;
            int events = s->file ? wants(s) : 0;
            paced |= s->file && s->pace > 0 && s->budget <= 0;
            of_streams[i] = (struct pollfd){events ? s->file : -1, events};
        }
        poll(polls, 1 + LISTENERS + polled, paced ? 10 : -1);
        for (int i = 0; i < listener_count; i++) {
            if (polls[1 + i].revents) echo(listeners[i].echo);
        }
        for (int i = 0; i < polled; i++) {
            if (of_streams[i].revents) serve(&streams[i], of_streams[i].events);
        }
        if (!polls[0].revents) continue;
        long n = read(0, input + used, sizeof input - used);
        if (n <= 0) return 0;
        used += n;
        for (char *end; (end = memchr(input, '\n', used)); memmove(input, end + 1, used -= end + 1 - input)) {
            *end = 0;
            obey(input, words[count - 1]);
        }
        fflush(stdout);
    }
}
