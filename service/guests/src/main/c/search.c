/* Searches the memory of a container's processes for texts (docs/inside/daemon.md, "Ready snapshots"). */
#include "agent.h"

#define PAGE 4096
#define PAGES 512
#define CONTEXT 128
#define MOST_MATCHES 4096
#define PRESENT (1UL << 63)

static char **texts;
static int count, matches;
static char buffer[PAGES * PAGE + 2 * CONTEXT] __attribute__((aligned(8)));

/* Prints a text's surroundings: CONTEXT bytes before its start, and as many from there on. */
static void report(const char *at)
{
    if (matches++ < MOST_MATCHES) SYS(write, 1, at - CONTEXT, 2 * CONTEXT);
}

static void search_pages(int memory, uint64_t address, long bytes)
{
    char *start = buffer + CONTEXT;
    bytes = SYS(pread64, memory, start, bytes + CONTEXT, address);
    if (bytes <= 0) return;
    if (bytes % PAGE == 0) memset(start + bytes, 0, CONTEXT); /* the next page is not mapped */
    if (SYS(pread64, memory, buffer, CONTEXT, address - CONTEXT) < 0) memset(buffer, 0, CONTEXT);
    for (int i = 0; i < count; i++) {
        const uint64_t ones = 0x0101010101010101, first = ones * (unsigned char)texts[i][0];
        for (const char *word = start; word < start + (bytes & -PAGE); word += 8) {
            uint64_t other;
            __builtin_memcpy(&other, word, 8);
            other ^= first;
            if (!((other - ones) & ~other & ones << 7)) continue;
            for (const char *at = word; at < word + 8; at++) {
                if (starts(at, texts[i])) report(at);
            }
        }
    }
}

/* Reading the pages that were never touched would make the kernel map them. */
static void search_mapping(int memory, int pagemap, uint64_t address, uint64_t end)
{
    static uint64_t entries[PAGES];
    for (; address < end; address += PAGES * PAGE) {
        long pages = (end - address) / PAGE < PAGES ? (end - address) / PAGE : PAGES;
        pages = SYS(pread64, pagemap, entries, pages * 8, address / PAGE * 8) / 8;
        for (long first = 0, last; first < pages; first = last + 1) {
            for (last = first; last < pages && entries[last] & PRESENT;) last++;
            if (last > first) search_pages(memory, address + first * PAGE, (last - first) * PAGE);
        }
    }
}

static uint64_t read_address(const char **at)
{
    uint64_t value = 0;
    for (char c; (c = *(*at)++) >= '0';) value = value << 4 | (c > '9' ? c - 'a' + 10 : c - '0');
    return value;
}

static int search_process(int proc, const char *name)
{
    static char maps[8 << 20];
    const char *number = name;
    if ((long)read_number(&number) == SYS(getpid, 0)) return 0;
    int folder = SYS(openat, proc, name, O_PATH), list = SYS(openat, folder, "maps", O_RDONLY);
    int memory = SYS(openat, folder, "mem", O_RDONLY), pagemap = SYS(openat, folder, "pagemap", O_RDONLY);
    long bytes = 0, n;
    while ((n = SYS(read, list, maps + bytes, sizeof maps - 1 - bytes)) > 0) bytes += n;
    maps[bytes] = 0;
    for (const char *at = maps; *at;) {
        uint64_t start = read_address(&at), end = read_address(&at);
        if (starts(at, "rw")) search_mapping(memory, pagemap, start, end);
        while (*at && *at++ != '\n');
    }
    for (int i = 0; i < 4; i++) SYS(close, ((int[]){folder, list, memory, pagemap})[i]);
    return 0;
}

int search_memory(char **wanted, int number)
{
    texts = wanted;
    count = number;
    any_numbered(AT_FDCWD, "/proc", search_process);
    return matches > MOST_MATCHES;
}
