/*
 * A process that could read a client's connection could skip to the input of an exec, and present that as a request.
 * So a relay keeps the connection, and sees it from its first byte. It has a process for each direction.
 */
#include "clients.h"
#include "helper.h"
#include <linux/prctl.h>
#include <poll.h>
#include <signal.h>

/* ControlClient.java begins with this white space. A relay also serves a client that sends it late. */
#define GREETING "\r\t\r"
#define GREETING_MILLIS 20

#define MARK "\0queztl-confined-"
#define MARK_RANDOM_BYTES 16

/* ControlConnection.MAX_LINE with the line's end, and the header of ExecFrames. */
#define MAX_LINE ((1 << 20) + 1)
#define FRAME_HEADER 5

static char buffer[1 << 16], line[MAX_LINE + 1];
static int client, process, answers;

static int begins_with(const char *text, const char *start, long bytes)
{
    while (bytes && *text++ == *start++) bytes--;
    return !bytes;
}

long mark_as_confined(int socket)
{
    static struct sockaddr_un address = {AF_UNIX, MARK};
    char *end = address.sun_path + sizeof MARK - 1;
    SYS(getrandom, end, MARK_RANDOM_BYTES, 0);
    for (int i = 0; i < MARK_RANDOM_BYTES; i++, end++) *end = 'a' + (*end & 15);
    return SYS(bind, socket, &address, end - (char *)&address);
}

static int write_all(int file, const char *bytes, long count)
{
    for (long done; count > 0; bytes += done, count -= done) {
        if ((done = SYS(write, file, bytes, count)) <= 0) return 0;
    }
    return 1;
}

static int has_sign(const char *signs)
{
    for (; *signs; signs = next_text(signs)) {
        long bytes = next_text(signs) - signs - 1;
        for (const char *at = line; *at; at++) {
            if (begins_with(at, signs, bytes)) return 1;
        }
    }
    return 0;
}

/* The helper reads the line, writes a byte once it has made the grant, and ends that with its input. */
static int begin_grant(long bytes)
{
    int pair[2] = {-1, -1};
    char ready;
    if (SYS(socketpair, AF_UNIX, SOCK_STREAM, 0, pair)) return -1;
    if (!SYS(fork, 0)) become_helper("grant", pair[1], pair[1]);
    SYS(close, pair[1]);
    if (write_all(pair[0], line, bytes)) SYS(read, pair[0], &ready, 1);
    return pair[0];
}

static void pass_request(long bytes, const char *signs)
{
    static long unanswered;
    line[bytes] = 0;
    int grant = has_sign(signs) ? begin_grant(bytes) : -1;
    if (!write_all(process, line, bytes)) quit();
    unanswered++;
    for (long more = 0; grant >= 0 && unanswered > 0 && SYS(read, answers, &more, sizeof more) > 0;) unanswered -= more;
    SYS(close, grant);
}

/* JSON has no such byte, and the header of each frame has one. */
static int is_binary(unsigned char byte)
{
    return byte < '\t';
}

/* From the client's first frame on, nothing is a request. */
static void pass_requests(const char *signs)
{
    int in_lines = 1;
    for (long count, used = 0; (count = SYS(read, client, buffer, sizeof buffer)) > 0;) {
        long at = 0;
        while (in_lines && at < count) {
            char byte = line[used++] = buffer[at++];
            if (byte == '\n') {
                pass_request(used, signs);
                used = 0;
            } else if (is_binary(byte) || used == MAX_LINE
                       || (used == sizeof GREETING - 1 && begins_with(line, GREETING, used))) {
                in_lines = 0;
                write_all(process, line, used);
            }
        }
        if (!write_all(process, buffer + at, count - at)) return;
    }
    SYS(shutdown, process, SHUT_WR);
}

/* Counts the lines, between which the frames of a screenshot may come. */
static void pass_answers(void)
{
    int in_line = 0, header = 0;
    uint32_t data = 0;
    for (long count; (count = SYS(read, process, buffer, sizeof buffer)) > 0;) {
        long lines = 0;
        for (long at = 0; at < count; at++) {
            unsigned char byte = buffer[at];
            if (header) header--, data = data << 8 | byte;
            else if (data) data--;
            else if (!in_line && byte != '{') header = FRAME_HEADER - 1;
            else lines += !(in_line = byte != '\n');
        }
        if (lines) SYS(write, answers, &lines, sizeof lines);
        if (!write_all(client, buffer, count)) return;
    }
}

static _Noreturn void relay(const char *signs)
{
    long parent = SYS(getpid, 0);
    answers = SYS(eventfd2, 0, 0);
    long child = SYS(fork, 0);
    if (child > 0) pass_answers();
    if (!child && !SYS(prctl, PR_SET_PDEATHSIG, SIGKILL) && SYS(getppid, 0) == parent) pass_requests(signs);
    quit();
}

/* Whether the client makes its own grants, or has only checked that the VM runs. */
static int needs_no_relay(void)
{
    struct pollfd input = {client, POLLIN, 0};
    SYS(poll, &input, 1, GREETING_MILLIS);
    long count = SYS(recvfrom, client, buffer, sizeof GREETING - 1, MSG_PEEK | MSG_DONTWAIT);
    return !count || (count == sizeof GREETING - 1 && begins_with(buffer, GREETING, count));
}

long accept_client(int listener, const char *signs)
{
    static struct sockaddr_un peer;
    socklen_t bytes = sizeof peer;
    client = SYS(accept, listener, &peer, &bytes);
    if (client < 0) return client;
    int confined = bytes > sizeof MARK && begins_with(peer.sun_path, MARK, sizeof MARK - 1);
    int pair[2] = {-1, -1};
    if (confined || needs_no_relay() || SYS(socketpair, AF_UNIX, SOCK_STREAM, 0, pair)) return client;
    process = pair[1];
    long child = SYS(fork, 0);
    if (!child) {
        SYS(close, CHANNEL);
        SYS(close, listener);
        SYS(close, pair[0]);
        relay(signs);
    }
    SYS(close, process);
    SYS(close, child < 0 ? pair[0] : client);
    return child < 0 ? client : pair[0];
}
