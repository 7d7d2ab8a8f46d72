/* Signals for process 1 of a container, and the small init of Docker's --init. */
#include "agent.h"
#include <linux/wait.h>

#define BIT(number) (1UL << ((number) - 1))

uint64_t block_signals(uint64_t mask)
{
    uint64_t before = 0;
    SYS(rt_sigprocmask, SIG_SETMASK, &mask, &before, 8);
    return before;
}

void return_from_handler(void);
__asm__(".text\nreturn_from_handler: mov $15, %eax\n syscall\n"); /* rt_sigreturn */

void handle_signal(int number, void (*handler)(int), unsigned long flags)
{
    struct sigaction action = {handler, flags, return_from_handler, ALL_SIGNALS};
    SYS(rt_sigaction, number, &action, 0, 8);
}

static void discard_fault(int number)
{
    (void)number;
    handle_signal(SIGSEGV, SIG_IGN, 0);
}

/*
 * Linux drops the signals for which a process 1 has no handler, until it forces one on that process
 * (force_sig_info_to_task clears SIGNAL_UNKILLABLE). A handler without SA_RESTORER cannot be called,
 * which forces SIGSEGV. SIGBUS is ahead of that in the queue, and its handler discards it.
 * All signals are blocked before and after.
 */
void accept_fatal_signals(void)
{
    siginfo_t fault = {.si_code = SI_KERNEL};
    handle_signal(SIGILL, discard_fault, SA_RESETHAND);
    handle_signal(SIGBUS, discard_fault, SA_RESETHAND | SA_RESTORER);
    if (SYS(rt_tgsigqueueinfo, 1, 1, SIGILL, &fault) == 0) SYS(rt_tgsigqueueinfo, 1, 1, SIGBUS, &fault);
    block_signals(~(BIT(SIGILL) | BIT(SIGBUS)));
    block_signals(ALL_SIGNALS);
    handle_signal(SIGSEGV, SIG_DFL, 0);
}

int exit_status(int wait_status)
{
    return wait_status & 0x7f ? 128 + (wait_status & 0x7f) : wait_status >> 8 & 0xff;
}

int serve_as_init(int command)
{
    for (uint64_t all = ALL_SIGNALS;;) {
        int status = 0;
        for (long ended; (ended = SYS(wait4, -1, &status, WNOHANG)) > 0;) {
            if (ended == command) return exit_status(status);
        }
        long number = SYS(rt_sigtimedwait, &all, 0, 0, 8);
        if (number > 0 && number != SIGCHLD) SYS(kill, command, number);
    }
}

void start_init(char *const *variables)
{
    uint64_t blocked = block_signals(ALL_SIGNALS);
    int command = SYS(fork, 0);
    if (command < 0) {
        say("queztl: --init: the guest refuses another process; raise --ulimit nproc.\n");
        give_up(CANNOT_RUN);
    }
    if (command > 0) {
        const char *words[] = {"docker-init", "-i", decimal(command), 0};
        SYS(execve, INIT_PROGRAM, words, variables);
        SYS(exit_group, CANNOT_RUN);
    }
    command = SYS(getpid, 0);
    SYS(setpgid, 0, 0);
    SYS(ioctl, 0, TIOCSPGRP, &command);
    block_signals(blocked);
}
