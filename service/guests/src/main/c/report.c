/* Says why a program cannot start, and tells the host whether the VM's command has started. */
#include "agent.h"

static char reason[900];
static size_t reason_bytes;
static int status_port = -1, watcher = -1, watched = -1;

void say(const char *text)
{
    SYS(write, 2, text, length(text));
    for (; *text && reason_bytes < sizeof reason - 1; text++) {
        reason[reason_bytes++] = *text == '\n' ? ' ' : *text;
    }
}

const char *decimal(int number)
{
    static char digits[12];
    int at = sizeof digits - 1;
    do {
        digits[--at] = '0' + number % 10;
        number /= 10;
    } while (number);
    return digits + at;
}

static void tell(const char *text)
{
    SYS(write, status_port, text, length(text));
}

/* A successful execve closes a pipe, whose other end a watcher has. */
void report_start(void)
{
    int ends[2];
    status_port = SYS(open, "/dev/ttyS1", O_WRONLY | O_NOCTTY | O_CLOEXEC, 0);
    if (status_port < 0 || SYS(pipe2, ends, O_CLOEXEC) < 0) return;
    watched = ends[0];
    watcher = ends[1];
}

void watch_start(void)
{
    char failed;
    if (watched < 0) return;
    SYS(close, watcher);
    if (SYS(read, watched, &failed, 1) == 0) tell("started\n");
}

/* The watcher is a grandchild, so that the program has no child it does not know of. */
void fork_watcher(void)
{
    long child = watched < 0 ? -1 : SYS(fork, 0);
    if (child == 0) {
        if (SYS(fork, 0) == 0) watch_start();
        SYS(exit_group, 0);
    }
    if (child > 0) SYS(wait4, child);
}

void give_up(int status)
{
    if (status_port >= 0) {
        SYS(write, watcher, "", 1);
        tell("failed=");
        tell(decimal(status));
        tell(" ");
        tell(reason);
        tell("\n");
        SYS(ioctl, status_port, TCSBRK, 1); /* tcdrain: the VM may end with this process */
    }
    SYS(exit_group, status);
    __builtin_unreachable();
}
