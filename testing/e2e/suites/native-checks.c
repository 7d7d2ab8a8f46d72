/* Checks what could differ between native mode and the translator (NativeModeTest).
 * Prints "ok NAME" or "FAILED NAME" for each check. "native-checks intact" adds one that fails with
 * -Dqueztl.cpu.copies. "native-checks count" computes for ever instead,
 * and prints a line for each round whose result is right. */
#define _GNU_SOURCE
#include <cpuid.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <ucontext.h>
#include <unistd.h>

#define PAGE 4096
/* More than the visits and switches after which native mode treats a page differently. */
#define ROUNDS 200

/* Gives this file's functions pages of their own. The C library's start-up code has CPUID, and a page
 * with that is interpreted at first. */
__asm__(".text; .p2align 12; .subsection 1; .p2align 12; .subsection 0");

#define SENSITIVE __attribute__((section(".text.sensitive")))

static sigjmp_buf back;
static volatile int signals;
static volatile uintptr_t signal_rip;

static void *pages(size_t count, int rights, int flags) {
    return mmap(NULL, count * PAGE, rights, flags | MAP_ANONYMOUS, -1, 0);
}

static void handle(int number, void (*handler)(int, siginfo_t *, void *)) {
    struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigaction(number, &action, NULL);
}

static void count_signal(int number, siginfo_t *info, void *context) {
    signals++;
    signal_rip = ((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
}

static void jump_back(int number, siginfo_t *info, void *context) {
    count_signal(number, info, context);
    siglongjmp(back, number);
}

/* Keeps its state in general, AVX and x87 registers. */
__attribute__((target("avx2"), noinline)) static uint64_t compute(long rounds) {
    typedef uint64_t Vector __attribute__((vector_size(32)));
    Vector v = {1, 2, 3, 4};
    long double x = 1;
    uint64_t n = 1;
    for (long i = 0; i < rounds; i++) {
        n = n * 6364136223846793005u + 1;
        v += v << 3 ^ v >> 5;
        x = x * 0.999L + 1;
        __asm__ volatile("" : "+x"(v), "+t"(x), "+r"(n));
    }
    return n ^ v[0] ^ v[1] ^ v[2] ^ v[3] ^ (uint64_t)(x * 1e12L);
}

SENSITIVE static int cpu_is_the_guests(void) {
    for (int i = 0; i < ROUNDS; i++) {
        unsigned a, b, c, d;
        __asm__ volatile("cpuid" : "=a"(a), "=b"(b), "=c"(c), "=d"(d) : "a"(0x80000000), "c"(0));
        if (memcmp(&b, "Auth", 4)) return 0;
        __asm__ volatile("cpuid" : "=a"(a), "=b"(b), "=c"(c), "=d"(d) : "a"(7), "c"(0));
        if (b & bit_AVX512F) return 0;
        __asm__ volatile("xgetbv" : "=a"(a), "=d"(d) : "c"(0));
        if (a & 0xe0) return 0;
        getppid();
    }
    return 1;
}

SENSITIVE static int time_and_cpu_number_are_the_guests(void) {
    cpu_set_t all, one;
    sched_getaffinity(0, sizeof all, &all);
    int good = 1;
    uint64_t last = 0;
    for (int cpu = 0; cpu < CPU_COUNT(&all); cpu++) {
        CPU_ZERO(&one);
        CPU_SET(cpu, &one);
        sched_setaffinity(0, sizeof one, &one);
        for (int i = 0; i < ROUNDS; i++) {
            uint64_t low, high, aux = -1, kept = i, number;
            __asm__ volatile("rdtscp" : "=a"(low), "=d"(high), "=c"(aux));
            uint64_t first = high << 32 | low;
            __asm__ volatile("rdtsc" : "=a"(low), "=d"(high), "+c"(kept));
            __asm__ volatile("rdpid %0" : "=r"(number));
            good &= first >= last && aux == cpu && number == cpu && kept == i;
            last = high << 32 | low;
            good &= last >= first && low >> 32 == 0;
        }
    }
    sched_setaffinity(0, sizeof all, &all);
    return good;
}

/* Writes "mov eax, value; ret" with a CPUID behind it, and calls it often. */
static int rewrite_and_call(uint8_t *written, uint8_t *called, int calls) {
    memset(written, 0x90, PAGE);
    for (int value = 0; value < ROUNDS; value++) {
        written[128] = 0xb8;
        memcpy(written + 129, &value, 4);
        memcpy(written + 133, "\xc3\x0f\xa2", 3);
        for (int i = 0; i < calls; i++) {
            if (((int (*)(void))(called + 128))() != value) return 0;
        }
    }
    return 1;
}

static int rewritten_code_runs(void) {
    uint8_t *code = pages(1, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE);
    return rewrite_and_call(code, code, 1) && rewrite_and_call(code, code, 40);
}

static int code_rewritten_through_another_address_runs(void) {
    int file = memfd_create("code", 0);
    if (ftruncate(file, PAGE)) return 0;
    uint8_t *written = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    uint8_t *called = mmap(NULL, PAGE, PROT_READ | PROT_EXEC, MAP_SHARED, file, 0);
    return rewrite_and_call(written, called, 40);
}

/* JIT compilers keep constants and headers beside their code. These words have the bytes of CPUID. */
static int data_beside_hot_code_stays_intact(void) {
    enum { CODE = 2048, WORDS = CODE / 8 };
    static uint64_t expected[WORDS];
    uint64_t random = 1;
    for (int round = 0; round < 30; round++) {
        for (int i = 0; i < WORDS; i++) {
            random = random * 6364136223846793005u + 1;
            expected[i] = round % 3 == 0 ? 0 : round % 3 == 1 ? 0x7f0000000000 | random >> 24 : random;
        }
        memcpy(&expected[100 + round], "\x0f\xa2", 2);
        uint8_t *page = pages(1, PROT_READ | PROT_WRITE, MAP_PRIVATE);
        memcpy(page, expected, CODE);
        page[CODE] = 0xc3;
        mprotect(page, PAGE, PROT_READ | PROT_EXEC | (round % 2 ? PROT_WRITE : 0));
        for (int i = 0; i < 40; i++) ((void (*)(void))(page + CODE))();
        if (memcmp(page, expected, CODE)) return 0;
    }
    return 1;
}

/* push rbx; mov eax, 0x80000002; cpuid; pop rbx; ret */
static const uint8_t brand[] = {0x53, 0xb8, 2, 0, 0, 0x80, 0x0f, 0xa2, 0x5b, 0xc3};

static int names_the_guest(uint8_t *code) {
    int name = ((int (*)(void))code)();
    return !memcmp(&name, "Quez", 4);
}

/* Runs a page, appends CPUID to it, and runs that. The kernel writes it, so no store is native. */
static int append_cpuid(uint8_t *written, uint8_t *called, int protects) {
    int ends[2];
    if (pipe(ends) || write(ends[1], brand, sizeof brand) < 0) return 0;
    memset(written, 0xc3, PAGE);
    if (protects) mprotect(called, PAGE, PROT_READ | PROT_EXEC);
    for (int i = 0; i < ROUNDS; i++) ((void (*)(void))called)();
    if (protects) mprotect(written, PAGE, PROT_READ | PROT_WRITE);
    if (read(ends[0], written + 2048, sizeof brand) < 0) return 0;
    if (protects) mprotect(called, PAGE, PROT_READ | PROT_EXEC);
    return names_the_guest(called + 2048);
}

static int appended_code_sees_the_guests_cpu(void) {
    uint8_t *code = pages(2, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE);
    int file = memfd_create("code", 0);
    if (ftruncate(file, PAGE)) return 0;
    uint8_t *written = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    uint8_t *called = mmap(NULL, PAGE, PROT_READ | PROT_EXEC, MAP_SHARED, file, 0);
    return append_cpuid(code, code, 0) && append_cpuid(code + PAGE, code + PAGE, 1) &&
           append_cpuid(written, called, 0);
}

/* Single stores make a CPUID in a running page: of two halves, and of what was an operand. */
static int patched_code_sees_the_guests_cpu(void) {
    for (int changed = 5; changed <= 7; changed++) {
        uint8_t *page = pages(1, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE), *code = page + 2048;
        volatile uint8_t *patch = code + changed + 1;
        memset(page, 0x90, PAGE);
        page[64] = 0xc3;
        memcpy(code, brand, 6);
        memcpy(code + 7, brand + 6, 4);
        uint8_t right = *patch;
        *patch = changed == 5 ? 0xb8 /* mov eax */ : 0x90;
        for (int i = 0; i < ROUNDS; i++) ((void (*)(void))(page + 64))();
        *(volatile uint8_t *)(page + 1024) = 0xc3;
        *patch = right;
        if (!names_the_guest(code)) return 0;
    }
    return 1;
}

static int rewrite_often(void) {
    uint8_t *code = pages(1, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE);
    return rewrite_and_call(code, code, 1);
}

static int code_of_a_busy_jit_sees_the_guests_cpu(void) {
    uint8_t *code = pages(1, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE);
    for (int i = 0; i < ROUNDS; i++) {
        *(volatile uint8_t *)code = 0xc3;
        ((void (*)(void))code)();
    }
    return appended_code_sees_the_guests_cpu();
}

/* The second page becomes executable along with the first one, and is then written by its file. */
static int code_in_a_neighbour_sees_the_guests_cpu(void) {
    int file = memfd_create("code", 0);
    if (ftruncate(file, 2 * PAGE) || pwrite(file, "\xc3", 1, 0) < 0 || pwrite(file, "\xc3", 1, PAGE) < 0) return 0;
    uint8_t *aligned = (uint8_t *)((uintptr_t)pages(4, PROT_NONE, MAP_PRIVATE) + 2 * PAGE & -2 * PAGE);
    uint8_t *code = mmap(aligned, 2 * PAGE, PROT_READ | PROT_EXEC, MAP_SHARED | MAP_FIXED | MAP_POPULATE, file, 0);
    ((void (*)(void))code)();
    return pwrite(file, brand, sizeof brand, PAGE + 2048) > 0 && names_the_guest(code + PAGE + 2048);
}

/* A hot page has CPUID between ordinary instructions, and the program reads it. */
static int hot_code_stays_intact(void) {
    static uint8_t expected[PAGE];
    memset(expected, 0x90, PAGE);
    memcpy(expected + 2048, brand, sizeof brand);
    uint8_t *code = pages(1, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    memcpy(code, expected, PAGE);
    mprotect(code, PAGE, PROT_READ | PROT_EXEC);
    for (int i = 0; i < ROUNDS; i++) {
        if (!names_the_guest(code + 2048) || memcmp(code, expected, PAGE)) return 0;
    }
    return 1;
}

static void move_to(int cpu) {
    cpu_set_t set;
    CPU_ZERO(&set);
    CPU_SET(cpu % sysconf(_SC_NPROCESSORS_ONLN), &set);
    sched_setaffinity(0, sizeof set, &set);
}

/* Runs a function on CPU 1, in a process that begins and ends on CPU 0. */
static int visit_other_cpu(int (*function)(void)) {
    int status;
    move_to(0);
    if (!fork()) {
        move_to(1);
        int good = function();
        move_to(0);
        _exit(!good);
    }
    wait(&status);
    return !status;
}

static void *occupy_other_cpu(void *unused) {
    for (move_to(1);;) sched_yield();
}

/* The second process often gets the first one's top-level page table, unnoticed by a busy CPU 1. */
static int successor_of_a_jit_sees_the_guests_cpu(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, occupy_other_cpu, NULL);
    for (int i = 0; i < 4; i++) {
        if (!visit_other_cpu(rewrite_often)) return 0;
        if (!visit_other_cpu(appended_code_sees_the_guests_cpu)) return 0;
    }
    return 1;
}

static volatile long *counter;
static volatile int done;

static void *increment(void *unused) {
    while (!done) ++*counter;
    return NULL;
}

static void wait_a_little(int number, siginfo_t *info, void *context) {
    sched_yield();
}

static int other_threads_lose_rights_at_once(void) {
    counter = pages(1, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    handle(SIGSEGV, wait_a_little);
    pthread_t thread;
    pthread_create(&thread, NULL, increment, NULL);
    int good = 1;
    for (int i = 0; i < 50; i++) {
        for (long seen = *counter; *counter == seen;) sched_yield();
        mprotect((void *)counter, PAGE, PROT_READ);
        long before = *counter;
        compute(20000);
        good &= *counter == before;
        mprotect((void *)counter, PAGE, PROT_READ | PROT_WRITE);
    }
    done = 1;
    pthread_join(thread, NULL);
    return good;
}

/* One page is flushed by INVLPG, many by a flush of the address space. */
static int unmapped_pages_are_gone(void) {
    static const size_t counts[] = {1, 20, 100, 1500};
    handle(SIGSEGV, jump_back);
    for (volatile int i = 0; i < 4; i++) {
        size_t bytes = counts[i] * PAGE;
        char *volatile memory = pages(counts[i], PROT_READ | PROT_WRITE, MAP_PRIVATE);
        memset(memory, 1, bytes);
        madvise(memory, bytes, MADV_DONTNEED);
        if (memory[0] || memory[bytes / 2] || memory[bytes - 1]) return 0;
        munmap(memory, bytes);
        if (!sigsetjmp(back, 1) && *(volatile char *)(memory + bytes / 2) != 2) return 0;
    }
    return 1;
}

/* There are more processes than a vCPU has sandboxed ones, or Linux PCIDs. */
static int forked_processes_have_their_own_memory(void) {
    enum { PROCESSES = 30, COUNT = 40 };
    volatile char *memory = pages(COUNT, PROT_READ | PROT_WRITE, MAP_PRIVATE);
    for (int p = 1; p <= PROCESSES; p++) {
        for (int i = 0; i < COUNT; i++) memory[i * PAGE] = p;
        if (fork()) continue;
        for (int round = 0; round < 10; round++) {
            for (int i = 0; i < COUNT; i++) {
                if (memory[i * PAGE]++ != p + round) _exit(1);
            }
            usleep(5000);
        }
        _exit(0);
    }
    int good = 1;
    for (int status; wait(&status) > 0;) good &= status == 0;
    return good && memory[0] == PROCESSES;
}

static void clobber(int number, siginfo_t *info, void *context) {
    signals += compute(3) != 0;
}

static int registers_survive_signals(void) {
    uint64_t expected = compute(2000000);
    handle(SIGALRM, clobber);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 1000}, {0, 1000}}, NULL);
    for (signals = 0; signals < 50;) {
        if (compute(2000000) != expected) return 0;
    }
    return 1;
}

/* The sequence of Linux's vDSO, which native mode replaces. Signals end it at any instruction. */
SENSITIVE static int clock_calls_keep_registers_and_order(void) {
    handle(SIGALRM, clobber);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 1000}, {0, 1000}}, NULL);
    uint64_t last = 0, round = 0;
    for (signals = 0; signals < 200; round++) {
        uint64_t low, now, aux, source = round, target = ~round;
        register uint64_t r11 __asm__("r11") = round * 3;
        __asm__ volatile("rdtscp; xchg %%ax, %%ax; shl $32, %%rdx; or %%rax, %%rdx"
                         : "=a"(low), "=d"(now), "=c"(aux), "+S"(source), "+D"(target), "+r"(r11)::"cc");
        if (now < last || low != (uint32_t)now || aux > 255) return 0;
        if (source != round || target != ~round || r11 != round * 3) return 0;
        last = round % 64 ? now : __builtin_ia32_rdtsc();
        if (last < now) return 0;
    }
    return 1;
}

/* Whether code raises so many signals, the last one at its end. It steps over the red zone. */
#define TRAPS(text, count)                                            \
    ({                                                                \
        uintptr_t end;                                                \
        signals = 0;                                                  \
        __asm__ volatile("lea 1f(%%rip), %0; sub $128, %%rsp\n" text  \
                         "\n1: add $128, %%rsp"                       \
                         : "=r"(end)::"cc", "memory");                \
        signals == (count) && signal_rip == end;                      \
    })

static int traps_come_once_and_in_place(void) {
    handle(SIGTRAP, count_signal);
    return TRAPS("int3", 1) && TRAPS(".byte 0xcd, 3", 1) && TRAPS(".byte 0xf1", 1) &&
           TRAPS("pushfq; orl $0x100, (%%rsp); popfq; nop; pushfq; andl $~0x100, (%%rsp); popfq", 4);
}

#define RAISES(number, text)                                                   \
    ({                                                                         \
        handle(number, jump_back);                                             \
        int raised = sigsetjmp(back, 1);                                       \
        if (!raised) __asm__ volatile(text ::: "rax", "rcx", "rdx", "memory"); \
        raised == (number);                                                    \
    })

static int faults_raise_their_signals(void) {
    return RAISES(SIGILL, "ud2") && RAISES(SIGFPE, "xor %%ecx, %%ecx; div %%ecx") &&
           RAISES(SIGSEGV, "hlt") && RAISES(SIGSEGV, "in $0x80, %%al") &&
           RAISES(SIGSEGV, "mov $1, %%eax; shl $60, %%rax; mov (%%rax), %%eax");
}

static int calls_of_32_bits_reach_the_guest(void) {
    long process;
    __asm__ volatile("int $0x80" : "=a"(process) : "a"(20) : "r8", "r9", "r10", "r11");
    /* mov eax, 20; int 0x80; dec eax; ljmp 0x33:next; next: mov rsp, r12; ret */
    uint8_t *code = pages(1, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_32BIT);
    memcpy(code, "\xb8\x14\0\0\0\xcd\x80\x48\xea....\x33\0\x4c\x89\xe4\xc3", 19);
    uint32_t next = (uintptr_t)code + 15;
    memcpy(code + 9, &next, 4);
    long less;
    __asm__ volatile("sub $128, %%rsp; call 1f; add $128, %%rsp; jmp 2f;"
                     "1: mov %%rsp, %%r12; push $0x23; push %1; lretq; 2:"
                     : "=a"(less)
                     : "r"(code)
                     : "r8", "r9", "r10", "r11", "r12", "cc", "memory");
    return process == getpid() && (int)less == process - 1;
}

static int segments_survive_system_calls(void) {
    uint64_t base;
    unsigned selector;
    __asm__ volatile("wrgsbase %0" ::"r"(0x123456789000));
    usleep(1000);
    __asm__ volatile("rdgsbase %0; mov %k1, %%es" : "=&r"(base) : "r"(0x2b));
    usleep(1000);
    __asm__ volatile("mov %%es, %0" : "=r"(selector));
    return base == 0x123456789000 && selector == 0x2b;
}

__attribute__((noipa)) static void check(const char *name, int (*function)(void)) {
    int status;
    if (!fork()) _exit(!function());
    wait(&status);
    printf("%s %s\n", status ? "FAILED" : "ok", name);
}

#define CHECK(name) check(#name, name)

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (count > 1 && !strcmp(arguments[1], "count")) {
        enum { WORDS = 1 << 20 };
        uint64_t expected = compute(5000000);
        uint64_t *memory = pages(WORDS * 8 / PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE);
        for (uint64_t round = 0;; round++) {
            for (int i = 0; i < WORDS; i++) {
                if (memory[i]++ != round) return puts("FAILED memory");
            }
            if (compute(5000000) != expected) return puts("FAILED registers");
            printf("%lu\n", round + 1);
        }
    }
    CHECK(cpu_is_the_guests);
    CHECK(time_and_cpu_number_are_the_guests);
    CHECK(rewritten_code_runs);
    CHECK(patched_code_sees_the_guests_cpu);
    CHECK(code_rewritten_through_another_address_runs);
    CHECK(data_beside_hot_code_stays_intact);
    CHECK(appended_code_sees_the_guests_cpu);
    CHECK(code_of_a_busy_jit_sees_the_guests_cpu);
    CHECK(code_in_a_neighbour_sees_the_guests_cpu);
    if (count > 1) CHECK(hot_code_stays_intact);
    CHECK(successor_of_a_jit_sees_the_guests_cpu);
    CHECK(other_threads_lose_rights_at_once);
    CHECK(unmapped_pages_are_gone);
    CHECK(forked_processes_have_their_own_memory);
    CHECK(registers_survive_signals);
    CHECK(clock_calls_keep_registers_and_order);
    CHECK(traps_come_once_and_in_place);
    CHECK(faults_raise_their_signals);
    CHECK(calls_of_32_bits_reach_the_guest);
    CHECK(segments_survive_system_calls);
    return 0;
}
