/*
 * cpu-witness FILE: makes system calls and watches the clock while its guest moves between hosts.
 * Whenever FILE appears, it prints the CPU that it sees, and deletes the file.
 */
#define _GNU_SOURCE
#include <cpuid.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static void answer(int number) {
    unsigned a, b, c, d;
    printf("answer %d of %zu bits on vCPU %d: ", number, 8 * sizeof(void *), sched_getcpu());
    __cpuid(1, a, b, c, d);
    printf("cpuid %x %x %x", a, c, d); /* EBX differs between vCPUs */
    const unsigned leaves[][2] = {{0, 0}, {7, 0}, {0xd, 0}, {0xd, 1}, {0x80000001, 0}, {0x80000008, 0}};
    for (unsigned n = 0; n < sizeof leaves / sizeof *leaves; n++) {
        __cpuid_count(leaves[n][0], leaves[n][1], a, b, c, d);
        printf(", %x %x %x %x", a, b, c, d);
    }
    printf("\n");
    fflush(stdout);
}

int main(int count, char **arguments) {
    if (count != 2) {
        return 2;
    }
    long long before = 0;
    for (int answers = 0;; usleep(50000)) {
        struct timespec time;
        clock_gettime(CLOCK_MONOTONIC, &time);
        long long now = time.tv_sec * 1000000000LL + time.tv_nsec;
        if (now < before) {
            printf("the clock has stepped back by %lld ns\n", before - now);
            return 1;
        }
        before = now;
        if (access(arguments[1], F_OK) == 0) {
            answer(++answers);
            unlink(arguments[1]);
        }
    }
}
