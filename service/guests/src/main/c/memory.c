/*
 * The memory of a container, as its keeper manages it (docs/inside/process-1.md): it plugs the
 * machine's memory slots when they are needed, applies new limits, and reports OOM kills.
 */
#include "agent.h"

#define CGROUP "/sys/fs/cgroup/container/"
#define REQUESTS "/dev/.queztl/memory.requests"
#define SLOTS "/sys/bus/acpi/devices/PNP0C80:"
#define MIB (1UL << 20)
#define SPARE_PORT 0x648
#define KERNEL_BYTES (64 * MIB)
#define LEAST_FREE (512 * MIB)
#define LEAST_CACHE (1024 * MIB)
#define PLUG_MILLIS 30000
#define BUSY_MILLIS 50
#define BUSY_ROUNDS 10
#define CALM_MILLIS 2000

static char text[8192];
static int on_demand, next_slot, slots_left = 1, busy_rounds, events = -1, requests = -1;
static uint64_t kills;
static uint64_t shown_spare; /* what /proc/meminfo counts as free, although it is not plugged */

/* The number behind a key at the start of a line of the text. */
static uint64_t field(const char *key)
{
    for (const char *at = text; *at; at++) {
        if ((at != text && at[-1] != '\n') || !starts(at, key)) continue;
        for (at += length(key); *at == ' ';) at++;
        return read_number(&at);
    }
    return 0;
}

static uint64_t read_total(void)
{
    read_file("/proc/meminfo", text, sizeof text);
    return (field("MemTotal:") << 10) - shown_spare;
}

/* Has the host add the memory that can still be plugged to what the kernel reports, or add none. */
static void show_spare(int wanted)
{
    if (SYS(ioperm, SPARE_PORT, 4, 1) < 0) return;
    uint32_t machine = read_port(SPARE_PORT);
    if (machine && machine != ~0U) {
        /* An earlier keeper may have left some. */
        if (!shown_spare) write_port(SPARE_PORT, 0);
        uint64_t total = read_total() + KERNEL_BYTES;
        shown_spare = wanted && machine * MIB > total ? (machine * MIB - total) & -MIB : 0;
        write_port(SPARE_PORT, shown_spare / MIB);
    }
    SYS(ioperm, SPARE_PORT, 4, 0);
}

/* 0 for no limit. */
static void set_limit(const char *path, uint64_t bytes)
{
    char value[24] = "max";
    if (bytes) copy_text(copy_text(value, decimal(bytes / MIB)), "M");
    write_file(path, value, length(value));
}

/* A number of the next slot; 0 if there is none. */
static uint64_t read_slot(const char *name)
{
    char path[64], value[24] = "", *end = copy_text(path, SLOTS);
    const char *at = value;
    *end++ = "0123456789abcdef"[next_slot >> 4 & 15];
    *end++ = "0123456789abcdef"[next_slot & 15];
    copy_text(end, name);
    read_file(path, value, sizeof value);
    return read_number(&at);
}

/* Reading a slot's "sun" plugs it, and gives its size. */
static void plug(void)
{
    uint64_t before = read_total();
    write_file("/sys/devices/system/memory/auto_online_blocks", "online", 6);
    uint64_t bytes = read_slot("/sun") * MIB;
    next_slot++;
    for (int i = 0; i < PLUG_MILLIS && read_total() + 64 * MIB < before + bytes; i += 5) SYS(poll, 0, 0, 5);
    slots_left = read_total() > before;
    show_spare(on_demand && slots_left);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/*
 * memory.high wakes the keeper, and holds the programs back until it has plugged more. It also bounds
 * the page cache, which the host could not reclaim.
 */
static void follow_demand(void)
{
    uint64_t total, used;
    for (;; plug()) {
        total = read_total();
        used = total + shown_spare - (field("MemAvailable:") << 10);
        if (!slots_left || total - used >= larger(used / 4, LEAST_FREE)) break;
    }
    uint64_t room = (field("MemFree:") + field("Active:") + field("Inactive:") + field("Unevictable:")) << 10;
    room -= shown_spare;
    uint64_t margin = 128 * MIB + total / 32, enough = used + used / 4 + LEAST_CACHE;
    /* Without further slots, a program that needs more is to be killed and not throttled. */
    set_limit(CGROUP "memory.high", room > enough + margin ? enough : slots_left && room > margin ? room - margin : 0);
}

/* Each line is SIZE:LIMIT, the machine's size in MiB and the cgroup's limit in bytes. */
static void take_requests(void)
{
    char lines[4096];
    long bytes = SYS(read, requests, lines, sizeof lines - 1);
    if (bytes <= 0) return;
    const char *at = lines + bytes - 1;
    lines[bytes] = 0;
    while (at > lines && at[-1] != '\n') at--;
    uint64_t size = read_number(&at), limit = read_number(&at);
    on_demand = 0;
    show_spare(0);
    set_limit(CGROUP "memory.high", 0);
    /* "uid" is the memory that the machine has without this slot. */
    for (uint64_t before; slots_left && (before = read_slot("/uid")) && before < size;) plug();
    set_limit(CGROUP "memory.max", limit);
}

void report_kills(void)
{
    long bytes = SYS(pread64, events, text, sizeof text - 1, 0);
    text[bytes < 0 ? 0 : bytes] = 0;
    if (field("oom_kill ") <= kills) return;
    kills = field("oom_kill ");
    int port = SYS(open, "/dev/ttyS1", O_WRONLY | O_NOCTTY | O_CLOEXEC, 0);
    SYS(write, port, "oom\n", 4);
    SYS(ioctl, port, TCSBRK, 1); /* tcdrain: the VM may end with this process */
    SYS(close, port);
}

void prepare_memory(const char *settings)
{
    SYS(mknod, REQUESTS, S_IFIFO | 0600, 0);
    on_demand = next_setting(&settings, 'd') != 0;
    if (!on_demand) return;
    /* The kernel would refuse a mapping that is larger than the present memory. */
    write_file("/proc/sys/vm/overcommit_memory", "1", 1);
    /*
     * Inside a system call, memory.high applies only to allocations that may sleep. By default those
     * of huge pages may not, so one large read would use up the memory without waking the keeper.
     */
    write_file("/sys/kernel/mm/transparent_hugepage/defrag", "always", 6);
    show_spare(1);
    follow_demand();
}

void watch_memory(int signals)
{
    if (requests < 0) {
        events = SYS(open, CGROUP "memory.events", O_RDONLY, 0);
        requests = SYS(open, REQUESTS, O_RDWR | O_NONBLOCK, 0);
        report_kills();
    }
    /* A full page cache raises events without a pause. */
    struct pollfd wait[] = {{signals, POLLIN, 0}, {requests, POLLIN, 0}, {busy_rounds ? -1 : events, POLLPRI, 0}};
    SYS(poll, wait, 3, busy_rounds ? BUSY_MILLIS : on_demand && next_slot ? CALM_MILLIS : -1);
    if (wait[0].revents) return;
    if (wait[1].revents) take_requests();
    busy_rounds = wait[2].revents ? BUSY_ROUNDS : busy_rounds ? busy_rounds - 1 : 0;
    report_kills();
    if (on_demand) follow_demand();
}
