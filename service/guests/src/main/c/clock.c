/* Sets the guest's date from the host's, which a port shows (docs/inside/time.md). */
#include "agent.h"
#include <linux/timex.h>

#define DATE_PORT 0x640
#define SECOND 1000000000L
#define CLOSE_NANOS 2000000
#define READINGS 16

static int64_t own_date(void)
{
    int64_t now[2] = {0};
    SYS(clock_gettime, 0 /* CLOCK_REALTIME */, now);
    return now[0] * SECOND + now[1];
}

/* Finds how far the guest's date is behind. A busy host may stop the vCPU between two readings. */
static int measure(int64_t *behind)
{
    int64_t shortest = INT64_MAX;
    for (int i = 0; i < READINGS && shortest > CLOSE_NANOS; i++) {
        int64_t before = own_date();
        uint32_t seconds = read_port(DATE_PORT), nanos = read_port(DATE_PORT + 4);
        if (nanos >= SECOND) return 0; /* the machine has no such port */
        if (read_port(DATE_PORT) != seconds) continue;
        int64_t span = own_date() - before;
        if (span >= shortest) continue;
        shortest = span;
        *behind = seconds * SECOND + nanos - (before + span / 2);
    }
    return shortest != INT64_MAX;
}

int set_date(void)
{
    int64_t behind = 0;
    if (SYS(ioperm, DATE_PORT, 8, 1) < 0) return 0;
    int known = measure(&behind);
    SYS(ioperm, DATE_PORT, 8, 0);
    if (!known) return 0;
    /* A relative step is right however late it is made. */
    struct __kernel_timex step = {.modes = ADJ_SETOFFSET | ADJ_NANO};
    step.time.tv_usec = (behind % SECOND + SECOND) % SECOND;
    step.time.tv_sec = (behind - step.time.tv_usec) / SECOND;
    return SYS(adjtimex, &step) >= 0;
}
