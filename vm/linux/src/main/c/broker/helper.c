#include "helper.h"
#include "policy.h"
#include <signal.h>
#include <sys/resource.h>

#define MAX_TEXTS 256
#define TRANSLATOR_NICENESS 10

/* How long a translator may wait for its turn, and then run. */
#define TRANSLATOR_SECONDS 120
#define DESCRIBER_SECONDS 60

static char description[MAX_VALUE + 1];

/* The folder that translators lock, the variables, null, the command, and room for the job. */
static const char *texts[MAX_TEXTS + 2];
static int count, command;

long describe_helper(const char *given, long bytes)
{
    for (long i = 0; i < bytes; i++) description[i] = given[i];
    for (const char *at = description; at < description + bytes && count < MAX_TEXTS; at = next_text(at)) {
        texts[count++] = *at ? at : 0;
        if (!*at) command = count;
    }
    return 0;
}

static void allow_signals(void)
{
    uint64_t none = 0;
    SYS(rt_sigprocmask, SIG_SETMASK, &none, 0, sizeof none);
}

void become_helper(const char *job, int input, int output)
{
    int nothing = SYS(open, "/dev/null", O_RDWR), files[] = {input, output, -1};
    for (int i = 0; i < 3; i++) files[i] = SYS(fcntl, files[i] < 0 ? nothing : files[i], F_DUPFD, 3);
    for (int i = 0; i < 3; i++) SYS(dup2, files[i], i);
    SYS(close_range, 3, ~0u, 0);
    allow_signals();
    texts[count] = job;
    SYS(execve, texts[command], texts + command, texts + 1);
    quit();
}

long start_describer(const char *path, int text)
{
    static char job[16 + PATH_BYTES];
    int ends[2];
    long result = SYS(socketpair, AF_UNIX, SOCK_STREAM, 0, ends);
    if (result) return result;
    if (!(result = SYS(fork, 0))) {
        put_text(put_text(job, "describe "), path);
        SYS(lseek, text, 0, SEEK_SET);
        SYS(alarm, DESCRIBER_SECONDS);
        become_helper(job, text, ends[1]);
    }
    SYS(close, ends[1]);
    if (result < 0) SYS(close, ends[0]);
    return result < 0 ? result : ends[0];
}

long start_translator(int pages)
{
    long child = SYS(fork, 0);
    if (child) return child < 0 ? child : 0;
    SYS(close, CHANNEL);
    SYS(setpriority, PRIO_PROCESS, 0, TRANSLATOR_NICENESS);
    SYS(lseek, pages, 0, SEEK_SET);
    allow_signals();
    SYS(alarm, TRANSLATOR_SECONDS);
    int turn = SYS(open, texts[0], O_RDONLY | O_DIRECTORY);
    SYS(flock, turn, LOCK_EX);
    SYS(alarm, TRANSLATOR_SECONDS);
    /* As the unused output, the lock lasts until the helper ends. */
    become_helper("translate", pages, turn);
}
