// What an exit from a guest under KVM costs a program that does nothing else: the peer of KvmExits.java, with
// the same guest. It reads lines "port N" and "memory N" and answers with the nanoseconds of CPU time for each;
// "kick N" with those until the guest is left.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/kvm.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define RAM (2 << 20)

static int call(int file, unsigned long request, void *argument, const char *name) {
    int result = ioctl(file, request, argument);
    if (result < 0) {
        perror(name);
        exit(1);
    }
    return result;
}

static struct kvm_segment segment(int selector, int type, int l, int db) {
    struct kvm_segment s = {.limit = ~0u, .selector = selector, .type = type, .present = 1, .s = 1,
                            .l = l, .db = db, .g = 1};
    return s;
}

static struct kvm_run *run;
static int cpu;
static volatile int inside, ended;

static void nothing(int signal) {}

static double clock_of(clockid_t which) {
    struct timespec t;
    clock_gettime(which, &t);
    return t.tv_sec * 1e9 + t.tv_nsec;
}

static double now(void) {
    return clock_of(CLOCK_THREAD_CPUTIME_ID);
}

static volatile double left;

// Runs the guest until it is kicked, again and again.
static void *be_kicked(void *count) {
    for (long n = *(long *)count; n > 0; n--) {
        inside = 1;
        ioctl(cpu, KVM_RUN, 0);
        left = clock_of(CLOCK_MONOTONIC);
        run->immediate_exit = 0;
        inside = 0;
        while (!ended) {
        }
        ended = 0;
    }
    return 0;
}

static int compare(const void *a, const void *b) {
    return *(double *)a < *(double *)b ? -1 : 1;
}

// The median of the nanoseconds from a kick until KVM_RUN has returned.
static double kicks(long count) {
    double *all = calloc(count, sizeof *all);
    pthread_t thread;
    pthread_create(&thread, 0, be_kicked, &count);
    for (long n = 0; n < count; n++) {
        while (!inside) {
        }
        usleep(100);
        double start = clock_of(CLOCK_MONOTONIC);
        run->immediate_exit = 1;
        pthread_kill(thread, SIGUSR1);
        while (inside) {
        }
        all[n] = left - start;
        ended = 1;
    }
    pthread_join(thread, 0);
    qsort(all, count, sizeof *all, compare);
    double median = all[count / 2];
    free(all);
    return median;
}

int main(void) {
    int kvm = open("/dev/kvm", O_RDWR | O_CLOEXEC);
    int vm = call(kvm, KVM_CREATE_VM, 0, "KVM_CREATE_VM");
    struct kvm_enable_cap split = {.cap = KVM_CAP_SPLIT_IRQCHIP, .args = {24}};
    call(vm, KVM_ENABLE_CAP, &split, "KVM_ENABLE_CAP");
    char *ram = mmap(0, RAM, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct kvm_userspace_memory_region all = {.memory_size = RAM, .userspace_addr = (unsigned long)ram};
    call(vm, KVM_SET_USER_MEMORY_REGION, &all, "KVM_SET_USER_MEMORY_REGION");
    cpu = call(vm, KVM_CREATE_VCPU, 0, "KVM_CREATE_VCPU");
    run = mmap(0, call(kvm, KVM_GET_VCPU_MMAP_SIZE, 0, "KVM_GET_VCPU_MMAP_SIZE"),
                               PROT_READ | PROT_WRITE, MAP_SHARED, cpu, 0);
    struct kvm_cpuid2 *cpuid = calloc(1, sizeof *cpuid + 256 * sizeof cpuid->entries[0]);
    cpuid->nent = 256;
    call(kvm, KVM_GET_SUPPORTED_CPUID, cpuid, "KVM_GET_SUPPORTED_CPUID");
    call(cpu, KVM_SET_CPUID2, cpuid, "KVM_SET_CPUID2");

    // The first 4 MiB one to one, of which 2 are RAM.
    *(long *)(ram + 0x10000) = 0x11007;
    *(long *)(ram + 0x11000) = 0x12007;
    *(long *)(ram + 0x12000) = 0x87;
    *(long *)(ram + 0x12008) = 0x200087;
    memcpy(ram + 0x1000, "\xe6\x10\xeb\xfc", 4);  // l: out 0x10, al; jmp l
    memcpy(ram + 0x2000, "\x89\x07\xeb\xfc", 4);  // l: mov [rdi], eax; jmp l
    memcpy(ram + 0x3000, "\xeb\xfe", 2);  // l: jmp l
    struct kvm_sregs s;
    call(cpu, KVM_GET_SREGS, &s, "KVM_GET_SREGS");
    s.cs = segment(8, 11, 1, 0);
    s.ds = s.es = s.fs = s.gs = s.ss = segment(16, 3, 0, 1);
    s.cr0 = 0x80010033;
    s.cr3 = 0x10000;
    s.cr4 = 0x620;
    s.efer = 0x500;
    call(cpu, KVM_SET_SREGS, &s, "KVM_SET_SREGS");

    signal(SIGUSR1, nothing);
    char kind[16];
    long count;
    while (scanf("%15s %ld", kind, &count) == 2) {
        if (kind[0] == 'k') {
            struct kvm_regs r = {.rip = 0x3000, .rflags = 2};
            call(cpu, KVM_SET_REGS, &r, "KVM_SET_REGS");
            printf("%.1f\n", kicks(count));
            fflush(stdout);
            continue;
        }
        unsigned reason = kind[0] == 'p' ? KVM_EXIT_IO : KVM_EXIT_MMIO;
        struct kvm_regs r = {.rip = kind[0] == 'p' ? 0x1000 : 0x2000, .rdi = 0x200000, .rflags = 2};
        call(cpu, KVM_SET_REGS, &r, "KVM_SET_REGS");
        double start = now();
        for (long n = 0; n < count; n++) {
            call(cpu, KVM_RUN, 0, "KVM_RUN");
            if (run->exit_reason != reason) {
                fprintf(stderr, "exit for reason %d\n", run->exit_reason);
                return 1;
            }
        }
        printf("%.1f\n", (now() - start) / count);
        fflush(stdout);
        // What the last access was at has to end before the registers are replaced.
        run->immediate_exit = 1;
        ioctl(cpu, KVM_RUN, 0);
        run->immediate_exit = 0;
    }
    return 0;
}
