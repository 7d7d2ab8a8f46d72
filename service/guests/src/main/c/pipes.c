/*
 * Reads and closes the pipes of programs' output without ever blocking the agent. O_NONBLOCK is not enough:
 * sendfile(2) and splice(2) hold a pipe's lock while they wait for their source, such as an idle socket,
 * and nothing interrupts the wait for that lock. So another thread makes the call, and is left behind if it
 * takes long.
 */
#include "agent.h"
#include <linux/futex.h>
#include <linux/sched.h>

#define PATIENCE_NANOS 20000000

enum { IDLE, CALLING, LEFT_BEHIND, DISMISSED };

struct reader {
    int state;
    int file, measures, waiting;
    long most; /* 0: it closes the file */
    long result;
    unsigned char data[COPY_BYTES];
    unsigned char stack[4096] __attribute__((aligned(16)));
};

static struct reader *spare;

static void perform(struct reader *r)
{
    if (r->measures) SYS(ioctl, r->file, FIONREAD, &r->waiting);
    r->result = r->most ? SYS(read, r->file, r->data, r->most) : SYS(close, r->file);
}

__attribute__((used)) static void work(struct reader *r)
{
    for (int state; (state = __atomic_load_n(&r->state, __ATOMIC_ACQUIRE)) != DISMISSED;) {
        if (state == IDLE) {
            SYS(futex, &r->state, FUTEX_WAIT_PRIVATE, IDLE, 0);
            continue;
        }
        perform(r);
        if (__atomic_exchange_n(&r->state, IDLE, __ATOMIC_ACQ_REL) == LEFT_BEHIND) {
            SYS(kill, SYS(getpid, 0), SIGCHLD); /* ends the agent's poll */
        } else {
            SYS(futex, &r->state, FUTEX_WAKE_PRIVATE, 1);
        }
    }
    /* The stack is gone after the first call. */
    __asm__ volatile("syscall\n mov %3, %%eax\n syscall" : : "a"(__NR_munmap), "D"(r), "S"(sizeof *r), "i"(__NR_exit));
}

/* Returns null if the guest has no room for another thread. */
static struct reader *new_reader(void)
{
    struct reader *r = (struct reader *)SYS(mmap, 0, sizeof *r, 3, 0x22 /* private, anonymous */, -1);
    if ((unsigned long)r > -4096UL) return 0;
    leave_container_pids(); /* a thread cannot be in another PID namespace than its process */
    long thread;
    __asm__ volatile("syscall\n test %%eax, %%eax\n jnz 1f\n mov %%rbx, %%rdi\n call work\n1:"
                     : "=a"(thread)
                     : "a"(__NR_clone), "D"(CLONE_VM | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD), "S"(r + 1), "b"(r)
                     : "rcx", "r11", "memory");
    if (thread > 0) return r;
    SYS(munmap, r, sizeof *r);
    return 0;
}

static void order(struct reader *r, int state)
{
    __atomic_store_n(&r->state, state, __ATOMIC_RELEASE);
    SYS(futex, &r->state, FUTEX_WAKE_PRIVATE, 1);
}

static void run_in_thread(struct reader *r)
{
    static const long patience[2] = {0, PATIENCE_NANOS};
    int calling = CALLING;
    order(r, CALLING);
    while (SYS(futex, &r->state, FUTEX_WAIT_PRIVATE, CALLING, patience) == 0);
    __atomic_compare_exchange_n(&r->state, &calling, LEFT_BEHIND, 0, __ATOMIC_ACQ_REL, __ATOMIC_ACQUIRE);
}

long call_pipe(struct reader **held, int file, long most, long *left)
{
    static struct reader own;
    struct reader *r = *held;
    if (!r) {
        r = spare ? spare : new_reader();
        spare = 0;
        if (!r) r = &own;
        r->file = file;
        r->most = most;
        r->measures = *left == TO_MEASURE;
        r->waiting = 0;
        if (r == &own) {
            perform(r);
        } else {
            run_in_thread(r);
        }
    }
    *held = __atomic_load_n(&r->state, __ATOMIC_ACQUIRE) == IDLE ? 0 : r;
    if (*held) return -EINPROGRESS;
    long result = r->result;
    if (r->measures) *left = r->waiting;
    if (result > 0) memcpy(payload, r->data, result);
    if (r == &own) return result;
    if (spare) order(spare, DISMISSED);
    spare = r;
    return result;
}
