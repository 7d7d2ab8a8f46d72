/* A library for LD_PRELOAD that adds seconds to the date of each JVM. They are the first eight
 * bytes of the file that SHIFTED_CLOCK names, so a test can make a running daemon's clock jump. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *seconds;
static int (*real)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map_file(void) {
    real = dlsym(RTLD_NEXT, "clock_gettime");
    const char *name = getenv("SHIFTED_CLOCK");
    /* The launcher's find would delete shared caches by a wrong date. */
    if (!name || strcmp(program_invocation_short_name, "java"))
        return;
    int file = open(name, O_RDONLY);
    void *mapped = mmap(NULL, sizeof *seconds, PROT_READ, MAP_SHARED, file, 0);
    if (mapped != MAP_FAILED)
        seconds = mapped;
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = real ? real(clock, time) : syscall(SYS_clock_gettime, clock, time);
    if (!result && clock == CLOCK_REALTIME && seconds)
        time->tv_sec += *seconds;
    return result;
}
