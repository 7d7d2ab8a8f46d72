/* Starts the broker, and gives it its rules and jobs. */
#include "library.h"
#include <sys/mman.h>
#include <sys/wait.h>

#define PROGRAM 2

static int rules_file;

/* The broker is no child of the JVM, and so is not among the processes that it may signal. */
static long spawn(int files[3], char **arguments)
{
    static volatile long failure;
    int child = vfork();
    if (child < 0) return -errno;
    if (child) {
        SYS(wait4, child, 0, 0, 0);
        return failure;
    }
    int grandchild = vfork();
    if (grandchild < 0) failure = -errno;
    if (grandchild) _exit(0);
    for (int i = 0; i <= PROGRAM; i++) SYS(dup2, files[i], i);
    failure = SYS(close_range, PROGRAM + 1, ~0u, 0);
    if (!failure) failure = SYS(execveat, PROGRAM, "", arguments, (char *[]){0}, AT_EMPTY_PATH);
    _exit(0);
}

/* The broker keeps all signals blocked: it must outlast a JVM that shuts down. */
EXPORT int queztl_start(int program, char *log)
{
    int pair[2];
    long result = redirect_imports();
    if (result) return outcome(result);
    if ((rules_file = SYS(memfd_create, "queztl-rules", MFD_CLOEXEC)) < 0) return outcome(rules_file);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair)) return -1;
    char process[16];
    put_number(process, getpid());
    uint64_t all = -1, before;
    SYS(rt_sigprocmask, SIG_SETMASK, &all, &before, sizeof all);
    result = spawn((int[]){[CHANNEL] = pair[1], [RULES] = rules_file, [PROGRAM] = program},
                   (char *[]){"queztl-broker", process, log, 0});
    SYS(rt_sigprocmask, SIG_SETMASK, &before, 0, sizeof all);
    close(pair[1]);
    broker = pair[0];
    return outcome(result);
}

/* The broker accepts rules only once. */
EXPORT int queztl_begin(const char *rules, long bytes)
{
    if (SYS(write, rules_file, rules, bytes) != bytes) return outcome(-ENOSPC);
    close(rules_file);
    long result = ask(&(struct request){DO_BEGIN}, -1, -1, 0, 0);
    has_rules = !result;
    return outcome(result);
}

EXPORT int queztl_describe_helper(const char *texts, long bytes)
{
    return outcome(bytes > MAX_VALUE ? -E2BIG : ask(&(struct request){DO_DESCRIBE_HELPER}, -1, -1, texts, bytes));
}

EXPORT int queztl_renounce(const char *rule, long bytes)
{
    return outcome(ask(&(struct request){DO_RENOUNCE}, -1, -1, rule, bytes));
}

EXPORT int queztl_translate(int pages)
{
    return outcome(ask(&(struct request){DO_TRANSLATE}, SYS(fcntl, pages, F_DUPFD_CLOEXEC, 0), -1, 0, 0));
}
