/*
 * Forks a process with all of its threads (docs/inside/starts.md). Each other thread stops in a
 * signal handler, where the kernel has put its registers on its stack. The child starts a thread
 * on each such stack, which returns from the handler. A stopped thread may hold any lock, so
 * nothing in between calls the C library.
 */
#include "library.h"
#include <asm/prctl.h>
#include <dirent.h>
#include <linux/futex.h>
#include <poll.h>
#include <sched.h>
#include <sys/prctl.h>

/* landlock.c has the one below. */
#define SIGNAL 42
#define MAX_THREADS 256
#define MAX_FILES 256
#define PASS_NANOS 100000
#define MAX_PASSES 5000

#define AS_THREAD \
    (CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM | CLONE_SETTLS \
     | CLONE_PARENT_SETTID | CLONE_CHILD_CLEARTID)

struct thread {
    int id;
    /* Null until the thread has stopped. */
    void *volatile context;
    /* Where the C library keeps the thread's ID; null if that is unknown. */
    int *id_address;
    /* What the kernel clears when the thread ends. Before glibc 2.43, that is the ID. */
    int *cleared;
    long storage;
    char name[16];
};

static struct thread threads[MAX_THREADS];
static volatile int thread_count;

/* A futex; and how many threads are in the handler. */
static volatile int stopping, handlers;

/* The open files of the child, each with its own position. */
static struct {
    int number, copy, flags;
} files[MAX_FILES];
static int file_count, shared_file;

/* For debuggers, glibc exports the size, count and offset of the ID in a thread's record, from 2.34 on. */
extern const uint32_t _thread_db_pthread_tid[3] __attribute__((weak, visibility("default")));

static void describe_self(struct thread *thread)
{
    thread->cleared = 0;
    SYS(prctl, PR_GET_TID_ADDRESS, &thread->cleared);
    SYS(arch_prctl, ARCH_GET_FS, &thread->storage);
    int *id = _thread_db_pthread_tid ? (int *)(thread->storage + _thread_db_pthread_tid[2]) : thread->cleared;
    thread->id_address = thread->cleared && *id == SYS(gettid, 0) ? id : 0;
    SYS(prctl, PR_GET_NAME, thread->name);
}

static struct thread *entry_of(int id)
{
    for (int i = 0; i < thread_count; i++) {
        if (threads[i].id == id) return &threads[i];
    }
    return 0;
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    __sync_fetch_and_add(&handlers, 1);
    struct thread *self = stopping ? entry_of(SYS(gettid, 0)) : 0;
    if (self) {
        describe_self(self);
        self->context = context;
        while (stopping) SYS(futex, &stopping, FUTEX_WAIT_PRIVATE, 1);
    }
    __sync_fetch_and_sub(&handlers, 1);
}

static void pause_briefly(void)
{
    SYS(nanosleep, &((struct timespec){0, PASS_NANOS}));
}

/* Visits the numbers in a folder. Returns the sum of the results, or the first negative one. */
static long for_each(const char *path, long visit(int number, int folder))
{
    _Alignas(8) char entries[4096];
    long folder = SYS(open, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), sum = 0, bytes = 0;
    if (folder < 0) return folder;
    while (sum >= 0 && (bytes = SYS(getdents64, folder, entries, sizeof entries)) > 0) {
        for (long at = 0; sum >= 0 && at < bytes;) {
            struct dirent64 *entry = (void *)(entries + at);
            long result = entry->d_name[0] == '.' ? 0 : visit(decimal(entry->d_name), folder);
            sum = result < 0 ? result : sum + result;
            at += entry->d_reclen;
        }
    }
    SYS(close, folder);
    return bytes < 0 ? bytes : sum;
}

/* Returns 1 for a thread that has yet to stop. */
static long stop_thread(int id, int folder)
{
    struct thread *thread = entry_of(id);
    if (id == SYS(gettid, 0)) return 0;
    if (thread) return !thread->context ? 1 : thread->id_address ? 0 : -ENOSYS;
    if (thread_count == MAX_THREADS) return -E2BIG;
    threads[thread_count].id = id;
    threads[thread_count].context = 0;
    thread_count++;
    SYS(tgkill, SYS(getpid, 0), id, SIGNAL);
    return 1;
}

/* A listing may skip a thread when another exits, so two in a row must find all stopped. */
static long stop_threads(void)
{
    for (int pass = 0, quiet = 0; pass < MAX_PASSES; pass++) {
        long running = for_each("/proc/self/task", stop_thread);
        if (running < 0) return running;
        quiet = running ? 0 : quiet + 1;
        if (quiet == 2) return 0;
        if (running) pause_briefly();
    }
    return -EBUSY;
}

static int is_copy(int number)
{
    for (int i = 0; i < file_count; i++) {
        if (files[i].copy == number) return 1;
    }
    return 0;
}

/* The JDK keeps a socket without a peer, which it puts in place of those that it closes. */
static int has_ended(int socket)
{
    struct pollfd state = {socket, POLLRDHUP, 0};
    return SYS(poll, &state, 1, 0) == 1 && (state.revents & POLLHUP) && (state.revents & POLLRDHUP);
}

/* The two processes would disturb each other in a pipe, a socket, or a file that they write. */
static long copy_file(int number, int folder)
{
    struct stat status = {0};
    char path[32];
    if (number <= STDERR_FILENO || number == shared_file || number == folder || is_copy(number)) return 0;
    SYS(fstat, number, &status);
    if (S_ISCHR(status.st_mode) || (S_ISSOCK(status.st_mode) && has_ended(number))) return 0;
    if (!S_ISREG(status.st_mode) || (SYS(fcntl, number, F_GETFL) & O_ACCMODE) != O_RDONLY) return -EBUSY;
    if (file_count == MAX_FILES) return -E2BIG;
    put_number(put_text(path, "/proc/self/fd/"), number);
    long copy = SYS(open, path, O_RDONLY | O_CLOEXEC);
    if (copy < 0) return copy;
    SYS(lseek, copy, SYS(lseek, number, 0, SEEK_CUR), SEEK_SET);
    files[file_count].number = number;
    files[file_count].flags = SYS(fcntl, number, F_GETFD) & FD_CLOEXEC ? O_CLOEXEC : 0;
    files[file_count++].copy = copy;
    return 0;
}

static long start_thread(const struct thread *thread)
{
    long result;
    register int *cleared __asm__("r10") = thread->cleared;
    register long storage __asm__("r8") = thread->storage;
    __asm__ volatile("syscall; test %%rax, %%rax; jnz 1f; mov %[sigreturn], %%eax; syscall; 1:"
                     : "=a"(result)
                     : "a"((long)SYS_clone), "D"((long)AS_THREAD), "S"(thread->context), "d"(thread->id_address),
                       "r"(cleared), "r"(storage), [sigreturn] "i"(SYS_rt_sigreturn)
                     : "rcx", "r11", "memory");
    return result;
}

/* A thread inherits its creator's name, and the blocked signals until it has left its handler. */
static void resume_in_child(const struct thread *self)
{
    stopping = handlers = 0;
    SYS(set_tid_address, self->cleared);
    for (int i = 0; i < file_count; i++) {
        SYS(dup3, files[i].copy, files[i].number, files[i].flags);
        SYS(close, files[i].copy);
    }
    for (int i = 0; i < thread_count; i++) {
        if (!threads[i].context) continue; /* It has exited. */
        SYS(prctl, PR_SET_NAME, threads[i].name);
        if (start_thread(&threads[i]) < 0) SYS(kill, SYS(getpid, 0), SIGKILL);
    }
    SYS(prctl, PR_SET_NAME, self->name);
}

static void resume_in_parent(void)
{
    for (int i = 0; i < file_count; i++) SYS(close, files[i].copy);
    stopping = 0;
    SYS(futex, &stopping, FUTEX_WAKE_PRIVATE, INT_MAX);
}

/* Returns 0 in the new process, whose parent is that of the caller. EBUSY is temporary. */
EXPORT int queztl_fork(int shared)
{
    struct thread self;
    struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
    uint64_t all = -1, before;
    describe_self(&self);
    if (!self.id_address) return outcome(-ENOSYS);
    if (handlers) return outcome(-EBUSY);
    sigfillset(&action.sa_mask);
    if (sigaction(SIGNAL, &action, 0)) return -1;

    SYS(rt_sigprocmask, SIG_SETMASK, &all, &before, sizeof all);
    thread_count = file_count = 0;
    shared_file = shared;
    stopping = 1;
    long result = stop_threads();
    if (!result) result = for_each("/proc/self/fd", copy_file);
    if (!result) {
        result = SYS(clone, CLONE_PARENT | CLONE_CHILD_SETTID | SIGCHLD, 0, 0, self.id_address);
    }
    if (result) {
        resume_in_parent();
    } else {
        resume_in_child(&self);
    }
    SYS(rt_sigprocmask, SIG_SETMASK, &before, 0, sizeof all);
    return outcome(result);
}
