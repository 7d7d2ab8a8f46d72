/* Applies Landlock to all threads (landlock(7)). It uses the file rights of ABI 3. */
#include "library.h"
#include <dirent.h>
#include <linux/landlock.h>
#include <linux/magic.h>
#include <sys/statfs.h>

#define RIGHT(name) LANDLOCK_ACCESS_FS_##name
#define ALL_RIGHTS 0x7fff
#define TRUNCATE (1 << 14)
#define OF_FILES (RIGHT(READ_FILE) | RIGHT(WRITE_FILE) | TRUNCATE)
#define NEVER (RIGHT(EXECUTE) | RIGHT(MAKE_CHAR) | RIGHT(MAKE_BLOCK))
#define SCOPE_SIGNAL 2
#define ALL_THREADS 8

/* ThreadSignal.java has the one below. */
#define SIGNAL 41
#define MAX_THREADS 8192
#define PASS_MICROS 200

/* The passes for which a thread may sleep with the signal blocked; and those for all threads. */
#define BLOCKED_PASSES 1000
#define MAX_PASSES 50000

static int ruleset;
static struct thread {
    volatile int id, confined;
    int blocked;
} threads[MAX_THREADS];

static void allow(int rights, const char *path)
{
    struct stat status = {0};
    struct landlock_path_beneath_attr rule = {RIGHT(READ_DIR), SYS(open, path, O_PATH | O_CLOEXEC)};
    if (SYS(fstat, rule.parent_fd, &status)) return;
    if (rights & READ) rule.allowed_access |= RIGHT(READ_FILE);
    if (rights & WRITE) rule.allowed_access = ALL_RIGHTS & ~NEVER;
    if (!S_ISDIR(status.st_mode)) rule.allowed_access &= OF_FILES;
    SYS(landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    /* 9P gives a file a new inode, without the rule, unless it is in use. */
    struct statfs system = {0};
    SYS(fstatfs, rule.parent_fd, &system);
    if (system.f_type != V9FS_MAGIC) close(rule.parent_fd);
}

/* Returns a thread's entry, or the first free one. */
static struct thread *entry_of(int id)
{
    struct thread *thread = threads;
    while (thread->id && thread->id != id && thread < threads + MAX_THREADS - 1) thread++;
    return thread;
}

static void on_signal(int number)
{
    int id = SYS(gettid, 0);
    struct thread *thread = entry_of(id);
    if (thread->id == id && !SYS(landlock_restrict_self, ruleset, 0)) thread->confined = 1;
}

static int read_about(int thread, const char *name, char *text, int bytes)
{
    put_text(put_number(put_text(text, "/proc/self/task/"), thread), name);
    int file = SYS(open, text, O_RDONLY | O_CLOEXEC);
    long count = SYS(read, file, text, bytes - 1);
    SYS(close, file);
    text[count < 0 ? 0 : count] = 0;
    return count > 0;
}

static int blocks_signal(int thread)
{
    char text[8192];
    const char *mask = read_about(thread, "/status", text, sizeof text) ? strstr(text, "\nSigBlk:\t") : 0;
    if (!mask || !strstr(text, "\nState:\tS")) return 0;
    char digit = mask[sizeof "\nSigBlk:\t" - 1 + 15 - (SIGNAL - 1) / 4];
    return (digit <= '9' ? digit - '0' : digit - 'a' + 10) >> (SIGNAL - 1) % 4 & 1;
}

/* KVM's workers are listed as threads, but run no code of the process. */
static int is_of_kernel(int thread)
{
    char text[64];
    return read_about(thread, "/comm", text, sizeof text) && !strncmp(text, "kvm-", 4);
}

/* Signals each thread until two passes find none that is new. Returns how many stay free. */
static int confine_each_thread(void)
{
    if (sigaction(SIGNAL, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, 0)) return -1;
    for (int pass = 0, quiet = 0;; pass++) {
        int free = 0, awaited = 0;
        DIR *folder = opendir("/proc/self/task");
        if (!folder) return -1;
        for (struct dirent *each; (each = readdir(folder));) {
            int id = decimal(each->d_name);
            struct thread *thread = entry_of(id);
            if (!id || (thread->id == id && thread->confined)) continue;
            if (!thread->id) {
                thread->id = id;
                SYS(tgkill, getpid(), id, SIGNAL);
            } else if (blocks_signal(id) && !thread->blocked++ && is_of_kernel(id)) {
                thread->confined = 1;
            }
            free++;
            awaited += thread->blocked < BLOCKED_PASSES;
        }
        closedir(folder);
        quiet = awaited ? 0 : quiet + 1;
        if (quiet == 2 || pass == MAX_PASSES) return free;
        if (awaited) usleep(PASS_MICROS);
    }
}

/*
 * Returns how many threads stay free. 'at_once' needs ABI 8, and also keeps signals within the
 * process and its later children.
 */
EXPORT int queztl_restrict(const char *rules, long bytes, int at_once)
{
    uint64_t handled[] = {ALL_RIGHTS, 0, SCOPE_SIGNAL};
    ruleset = SYS(landlock_create_ruleset, handled, at_once ? sizeof handled : sizeof *handled, 0);
    if (ruleset < 0) return outcome(ruleset);
    for (const char *at = rules; at < rules + bytes; at = next_text(next_text(next_text(at)))) {
        if (decimal(at) & KERNEL) allow(decimal(at), next_text(at));
    }
    int free = at_once ? outcome(SYS(landlock_restrict_self, ruleset, ALL_THREADS)) : confine_each_thread();
    if (!free) close(ruleset);
    return free;
}
