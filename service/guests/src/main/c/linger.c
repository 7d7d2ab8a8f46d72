/* The VM may end with its command, whose closed sockets may still have data to send (docs/inside/network.md). */
#include "agent.h"

#define RELAYS "/dev/.queztl/relays.lock"
#define LOCK_SH 1
#define LOCK_EX 2
#define LOCK_NB 4
#define ZERO_WINDOW_TIMER 4
#define FIN_MILLIS 2000
#define MOST_MILLIS 600000

static long unsent, unsent_ends;

long millis(void)
{
    long now[2];
    SYS(clock_gettime, 1 /* CLOCK_MONOTONIC */, now);
    return now[0] * 1000 + now[1] / 1000000;
}

long patience_millis(void)
{
    return SYS(access, STOPPING, 0) == 0 ? 10000 : 30000;
}

static int has_closed_sockets(void)
{
    char text[256];
    if (read_file("/proc/net/sockstat", text, sizeof text) <= 0) return 0;
    const char *at = text;
    while (*at && !starts(at, "orphan ")) at++;
    return *at && !starts(at, "orphan 0");
}

/* A closed socket has no inode. Its FIN counts as one byte. */
static int count_unsent(const char *line, int family)
{
    (void)family;
    const char *queue = column(line, 4), *timer = column(line, 5);
    uint32_t bytes = hexadecimal(&queue, 8);
    if (*column(line, 9) != '0') return 1;
    if (bytes > 1 || hexadecimal(&timer, 2) == ZERO_WINDOW_TIMER) unsent += bytes;
    else unsent_ends += bytes;
    return 1;
}

/* The host accepts all data after the "sending" report. Another VM takes it as its program reads. */
void await_connections(void)
{
    long start = millis(), progress = start, least = INT64_MAX;
    for (int pause = 5; has_closed_sockets(); pause += pause < 100 ? 5 : 0) {
        if (pause == 10) write_file("/dev/ttyS1", "sending\n", 8);
        SYS(poll, 0, 0, pause);
        if (pause == 5) continue;
        unsent = unsent_ends = 0;
        read_tcp_tables(count_unsent);
        long now = millis(), left = unsent + unsent_ends;
        if (left < least) least = left, progress = now;
        if (!left || now - progress > (unsent ? patience_millis() : FIN_MILLIS) || now - start > MOST_MILLIS) return;
    }
}

void delay_end(void)
{
    SYS(flock, SYS(open, RELAYS, O_RDONLY | O_CREAT, 0600), LOCK_SH);
}

void await_relays_end(void)
{
    int file = SYS(open, RELAYS, O_RDONLY, 0);
    if (file < 0) return;
    for (long end = millis() + MOST_MILLIS; SYS(flock, file, LOCK_EX | LOCK_NB) == -EAGAIN && millis() < end;) {
        SYS(poll, 0, 0, 5);
    }
}
