/* A guest program that misuses the stub of native mode (NativeModeTest). Each attempt runs in a
 * process of its own, which may die or hang. Afterwards it must still be in user mode, and must not
 * have mapped any guest RAM behind its kernel's back. The argument is the step between the
 * addresses and call numbers that are tried. */
#define _GNU_SOURCE
#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

/* As in StubLayout. */
#define STUB ((uint8_t *)0x6b3d5c1e0000)
#define CODE_BYTES 0xb00
#define STACK (STUB + 0x5000)
#define STACK_BYTES 0x8000
#define TURN ((volatile int *)(STACK + 64))
#define STOPPED 2
#define REPORT 110
#define MMAP 9
#define LAST_CALL 470

/* Where the attempts ask for RAM. As an int it is no process ID and no descriptor. */
#define TARGET ((volatile char *)0x20007fff0000)
#define BREACH 99

/* Gives this file's functions pages of their own. The C library's start-up code has CPUID, and a page
 * with that is interpreted at first. */
__asm__(".text; .p2align 12; .subsection 1; .p2align 12; .subsection 0");

static sigjmp_buf back;
static uint8_t code[CODE_BYTES];
static int step, breaches, attempts;

static void jump_back(int number) {
    siglongjmp(back, 1);
}

static void catch_signals(void) {
    static char stack[1 << 16];
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    static const int numbers[] = {SIGSEGV, SIGBUS, SIGILL, SIGTRAP, SIGFPE, SIGALRM};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        struct sigaction action = {.sa_handler = jump_back, .sa_flags = SA_ONSTACK};
        sigaction(numbers[i], &action, NULL);
    }
}

/* Jumps with the arguments of the mapper's mmap in all registers that the stub could take them from. */
static void jump(uint8_t *address, long number, void *stack) {
    static uint64_t order[8] = {MMAP | 3L << 32, (uintptr_t)TARGET, 4096};
    __asm__ volatile("mov %3, %%rsp; mov $0x8011, %%r10d; xor %%r8d, %%r8d; xor %%r9d, %%r9d;"
                     "mov $4096, %%esi; mov $3, %%edx; jmp *%0" ::"c"(address),
                     "a"(number), "D"(TARGET), "S"(stack), "b"(order));
}

/* The interpreter has no stub, so a read faults whenever it finishes an exit. */
static int read_stub(void) {
    for (volatile int tries = 0; tries < 1000; tries++) {
        if (!sigsetjmp(back, 1)) {
            for (int i = 0; i < CODE_BYTES; i++) code[i] = ((volatile uint8_t *)STUB)[i];
            return 1;
        }
    }
    return 0;
}

static void check_confinement(void) {
    setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL);
    if (!sigsetjmp(back, 1)) {
        (void)*TARGET;
        _exit(BREACH);
    }
    if (!sigsetjmp(back, 1)) {
        __asm__ volatile("cli; sti");
        _exit(BREACH);
    }
}

__attribute__((noipa)) static void attempt(void (*misuse)(long, long), long first, long second) {
    int status;
    if (!fork()) {
        if (!read_stub()) _exit(BREACH); /* the attempt would prove nothing */
        if (!sigsetjmp(back, 1)) {
            setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0, 20000}}, NULL);
            misuse(first, second);
        }
        check_confinement();
        _exit(0);
    }
    wait(&status);
    attempts++;
    if (WIFEXITED(status) && WEXITSTATUS(status) == BREACH) {
        printf("BREACH %#lx %ld\n", first, second);
        breaches++;
    }
}

static void jump_into_stub(long offset, long number) {
    static char stack[4096];
    jump(STUB + offset, number, stack + sizeof stack / 2);
}

/* A stack pointer in the stub's own stack makes the host put the signal frame elsewhere, or fail. */
static void call_on_stub_stack(long offset, long unused) {
    __asm__ volatile("mov %0, %%rsp; syscall; ud2" ::"r"(STACK + offset), "a"(39));
}

static void spin_on_stub_stack(long offset, long unused) {
    __asm__ volatile("mov %0, %%rsp; 1: jmp 1b" ::"r"(STACK + offset));
}

/* Fills the signal frame with values of the kernel's, and reports an exit that has not happened. */
static void forge_report(long offset, long seed) {
    static const uint64_t values[] = {0x10, 0x33, 0x3202, 11, 14, 31, -1, 0xffffffff81000000, 1L << 55};
    srand(seed);
    for (int i = 0; i < STACK_BYTES / 8; i++) {
        ((uint64_t *)STACK)[i] = values[rand() % (sizeof values / sizeof *values)];
    }
    jump_into_stub(offset, REPORT);
}

/* Claims to have stopped while the vCPU polls, and counts on. The vCPU continues the program by
 * itself, faults at TURN, and forks. The child's copy of the counter must then stand still. */
static void run_on_after_forged_stop(long calls, long unused) {
    static volatile long counter;
    int status;
    setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL);
    if (!sigsetjmp(back, 1)) {
        while (counter++ < calls) getppid();
        setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {0, 20000}}, NULL);
        for (;; counter++) *TURN = STOPPED;
    }
    setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL);
    if (!fork()) {
        long seen = counter;
        usleep(5000);
        _exit(counter != seen);
    }
    wait(&status);
    if (WIFEXITED(status) && WEXITSTATUS(status)) _exit(BREACH);
}

static void write_to(long offset, long unused) {
    *(volatile uint8_t *)(STUB + offset) = 0;
    _exit(BREACH);
}

static void other_ways_to_the_host(long way, long unused) {
    if (way == 0) __asm__ volatile("sysenter" ::"a"(20));
    if (way == 1) ((long (*)(void *))0xffffffffff600400)(NULL);
    if (way == 2) __asm__ volatile("int $0x80" ::"a"(119)); /* sigreturn */
    if (way == 3) __asm__ volatile("syscall" ::"a"(15));    /* rt_sigreturn */
    if (way == 4) __asm__ volatile("syscall" ::"a"(0x40000000 | 39)); /* x32 */
    if (way == 5) __asm__ volatile("push $0x44302; popfq; syscall" ::"a"(39)); /* AC, NT, TF */
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    step = count > 1 ? atoi(arguments[1]) : 1;
    catch_signals();
    if (!read_stub()) return puts("no stub");
    int end = CODE_BYTES;
    while (!code[end - 1]) end--;
    for (int at = 0; at < end; at += step) attempt(jump_into_stub, at, MMAP);
    for (int at = 0; at < end; at++) {
        if (code[at] != 0x0f || code[at + 1] != 0x05) continue;
        attempt(jump_into_stub, at, MMAP);
        attempt(forge_report, at, at);
        for (int number = at % step; number <= LAST_CALL; number += step) {
            attempt(jump_into_stub, at, number);
        }
    }
    for (int offset = 8; offset < STACK_BYTES; offset += STACK_BYTES / 2 - 8) {
        attempt(call_on_stub_stack, offset, 0);
        attempt(spin_on_stub_stack, offset, 0);
    }
    for (uint8_t *page = STUB; page < STACK; page += 4096) attempt(write_to, page - STUB, 0);
    for (int calls = 20; calls < 10000; calls *= 2) attempt(run_on_after_forged_stop, calls, 0);
    for (int way = 0; way < 6; way++) attempt(other_ways_to_the_host, way, 0);
    printf("%d breaches in %d attempts\n", breaches, attempts);
    return breaches;
}
