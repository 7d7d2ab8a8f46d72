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
#define ROOM_PORT 0x64c
#define KERNEL_BYTES (64 * MIB)
#define LEAST_FREE (512 * MIB)
#define LEAST_CACHE (1024 * MIB)
#define HOST_RESERVE (96 * MIB)
#define LEAST_CEILING (128 * MIB)
#define STARVED_MILLIS 5000
#define PLUG_MILLIS 30000
#define BUSY_MILLIS 50
#define BUSY_ROUNDS 10
#define CALM_MILLIS 2000

static char text[8192];
static int on_demand, next_slot, slots_left = 1, busy_rounds, events = -1, requests = -1;
static int asks_host, capped;
static uint64_t kills, changed_limit; /* the machine itself enforces the first limit */
static uint64_t ceiling, starved_since; /* 0 while the host has memory */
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

/*
 * Has the host add the memory that can still be plugged to what the kernel reports, or add none.
 * Returns the machine's size; 0 if it is unknown.
 */
static uint64_t show_spare(int wanted)
{
    if (SYS(ioperm, SPARE_PORT, 4, 1) < 0) return 0;
    uint32_t machine = read_port(SPARE_PORT);
    if (machine && machine != ~0U) {
        /* An earlier keeper may have left some. */
        if (!shown_spare) write_port(SPARE_PORT, 0);
        uint64_t total = read_total() + KERNEL_BYTES;
        shown_spare = wanted && machine * MIB > total ? (machine * MIB - total) & -MIB : 0;
        write_port(SPARE_PORT, shown_spare / MIB);
    }
    SYS(ioperm, SPARE_PORT, 4, 0);
    return machine == ~0U ? 0 : machine * MIB;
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
    int waited = 0;
    for (; waited < PLUG_MILLIS && read_total() + 64 * MIB < before + bytes; waited += 5) SYS(poll, 0, 0, 5);
    slots_left = read_total() > before;
    /* The total rises bit by bit. This write changes nothing, but waits until the kernel has finished. */
    if (slots_left && waited < PLUG_MILLIS) write_file("/sys/devices/system/memory/memory0/online", "1", 1);
    show_spare(on_demand && slots_left);
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t now_millis(void)
{
    int64_t time[2];
    SYS(clock_gettime, 1 /* CLOCK_MONOTONIC */, time);
    return time[0] * 1000 + time[1] / 1000000;
}

/*
 * What the cgroup may have until the host is asked again: others grow too, so it gets half of the host's
 * room. A large container is refused earlier than a small one. Freed pages take some seconds to reach
 * the host, so programs beyond the ceiling are throttled that long before one is killed.
 */
static uint64_t ask_host(void)
{
    read_file(CGROUP "memory.current", text, sizeof text);
    uint64_t current = field("");
    uint64_t room = SYS(ioperm, ROOM_PORT, 4, 1) < 0 ? ~0U : read_port(ROOM_PORT);
    uint64_t reserve = HOST_RESERVE + current / 16;
    SYS(ioperm, ROOM_PORT, 4, 0);
    int has_room = room * MIB > reserve;
    ceiling = has_room ? 0 : larger(smaller(ceiling ? ceiling : ~0UL, current + 8 * MIB), LEAST_CEILING);
    if (has_room || current <= ceiling + ceiling / 128) {
        if (capped) set_limit(CGROUP "memory.max", changed_limit);
        starved_since = capped = 0;
    } else if (!starved_since) {
        starved_since = now_millis();
    } else if (!capped && now_millis() - starved_since > STARVED_MILLIS) {
        /* A limit below the present use would kill further programs while the first one exits. */
        set_limit(CGROUP "memory.max", smaller(current + 8 * MIB, changed_limit ? changed_limit : ~0UL));
        capped = 1;
    }
    return has_room ? larger(current + (room * MIB - reserve) / 2, LEAST_CEILING) : capped ? ~0UL : ceiling;
}

/*
 * memory.high wakes the keeper, and holds the programs back until it has plugged more. It also bounds
 * the page cache, which the host could not reclaim.
 */
static void follow_demand(void)
{
    uint64_t total, used, allowed = ask_host();
    for (;;) {
        total = read_total();
        used = total + shown_spare - (field("MemAvailable:") << 10);
        if (!slots_left || ceiling || total - used >= larger(used / 4, LEAST_FREE)) break;
        /* memory.high does not apply to the kernel's own memory, nor within a system call before Linux 5.18. */
        if (total - used < LEAST_FREE) write_file(CGROUP "cpu.max", "1000", 4);
        plug();
        if (total - used < LEAST_FREE) write_file(CGROUP "cpu.max", "max", 3);
    }
    uint64_t room = (field("MemFree:") + field("Active:") + field("Inactive:") + field("Unevictable:")) << 10;
    room -= shown_spare;
    uint64_t margin = 128 * MIB + total / 32, enough = used + used / 4 + LEAST_CACHE;
    /* Without further slots, a program that needs more is to be killed and not throttled. */
    uint64_t high = room > enough + margin ? enough : slots_left && room > margin ? room - margin : ~0UL;
    high = smaller(high, allowed);
    set_limit(CGROUP "memory.high", high < total ? high : 0);
}

/* The host may have less than a container's limit, so the container takes that in steps. */
static void follow_host(void)
{
    read_file(CGROUP "memory.current", text, sizeof text);
    uint64_t step = field("") + LEAST_CACHE, high = smaller(step, ask_host());
    set_limit(CGROUP "memory.high", high < read_total() ? high : 0);
}

/* Each line is SIZE:LIMIT, the machine's size in MiB and the cgroup's limit in bytes; empty ones only wake the keeper. */
static void take_requests(void)
{
    char lines[4096];
    long bytes = SYS(read, requests, lines, sizeof lines - 1);
    while (bytes > 0 && lines[bytes - 1] == '\n') bytes--;
    if (bytes <= 0) return;
    const char *at = lines + bytes - 1;
    lines[bytes] = 0;
    while (at > lines && at[-1] != '\n') at--;
    uint64_t size = read_number(&at);
    changed_limit = read_number(&at);
    on_demand = ceiling = starved_since = capped = 0;
    show_spare(0);
    set_limit(CGROUP "memory.high", 0);
    /* "uid" is the memory that the machine has without this slot. */
    for (uint64_t before; slots_left && (before = read_slot("/uid")) && before < size;) plug();
    set_limit(CGROUP "memory.max", changed_limit);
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

/* Linux gives a protocol's buffers a share of the memory that it boots with: three thresholds, in pages. */
static void size_buffers(const char *path, uint64_t bytes)
{
    char value[48], *end = value;
    for (int i = 0; i < 3; i++) end = copy_text(copy_text(end, decimal((bytes >> 14) * "\3\4\6"[i])), " ");
    write_file(path, value, end - value);
}

void prepare_memory(const char *settings)
{
    SYS(mknod, REQUESTS, S_IFIFO | 0600, 0);
    const char *at = settings;
    on_demand = next_setting(&at, 'd') != 0;
    asks_host = on_demand || next_setting(&settings, 't');
    if (!asks_host) return;
    /*
     * Inside a system call, memory.high applies only to allocations that may sleep. By default those
     * of huge pages may not, so one large read would use up the memory without waking the keeper.
     */
    write_file("/sys/kernel/mm/transparent_hugepage/defrag", "always", 6);
    if (!on_demand) {
        follow_host();
        return;
    }
    /* The kernel would refuse a mapping that is larger than the present memory. */
    write_file("/proc/sys/vm/overcommit_memory", "1", 1);
    uint64_t machine = show_spare(1);
    if (machine) {
        size_buffers("/proc/sys/net/ipv4/tcp_mem", machine / 16);
        size_buffers("/proc/sys/net/ipv4/udp_mem", machine / 8);
    }
    follow_demand();
}

/* Without this process and the agent, nobody would report a kill or deliver the output. Programs undo it. */
static void exempt_from_kills(long process)
{
    char path[48];
    copy_text(copy_text(copy_text(path, "/proc/"), decimal(process)), "/oom_score_adj");
    write_file(path, "-1000", 5);
}

void watch_memory(int signals)
{
    if (requests < 0) {
        exempt_from_kills(SYS(getpid, 0));
        exempt_from_kills(SYS(getppid, 0));
        events = SYS(open, CGROUP "memory.events", O_RDONLY, 0);
        requests = SYS(open, REQUESTS, O_RDWR | O_NONBLOCK, 0);
        report_kills();
    }
    /* A full page cache raises events without a pause. */
    struct pollfd wait[] = {{signals, POLLIN, 0}, {requests, POLLIN, 0}, {busy_rounds ? -1 : events, POLLPRI, 0}};
    SYS(poll, wait, 3, busy_rounds ? BUSY_MILLIS : ceiling || (on_demand && next_slot) ? CALM_MILLIS : -1);
    if (wait[0].revents) return;
    if (wait[1].revents) take_requests();
    busy_rounds = wait[1].revents || wait[2].revents ? BUSY_ROUNDS : busy_rounds ? busy_rounds - 1 : 0;
    report_kills();
    if (on_demand) follow_demand();
    else if (asks_host) follow_host();
}
