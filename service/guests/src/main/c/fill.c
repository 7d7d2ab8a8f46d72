/* Extended attributes of the files that fill a volume, with ACLs and capabilities: the guest's cp passes over them. */
#include "agent.h"

#define MAX_PATH 4096
#define MAX_ATTRIBUTE 65536
#define DT_DIR 4

static char from[MAX_PATH + 256 + 1], to[MAX_PATH + 256 + 1];
static int failed;

static void copy_of_file(void)
{
    static char names[MAX_ATTRIBUTE], value[MAX_ATTRIBUTE];
    long bytes = SYS(llistxattr, from, names, sizeof names);
    for (char *name = names; name < names + bytes; name += length(name) + 1) {
        long result = SYS(lgetxattr, from, name, value, sizeof value);
        if (result >= 0) result = SYS(lsetxattr, to, name, value, result, 0);
        /* 9P has none, nor have the symbolic links of a shared folder. */
        failed |= result < 0 && result != -EOPNOTSUPP;
    }
}

static void copy_below(char *from_end, char *to_end)
{
    char entries[1024] __attribute__((aligned(8)));
    int folder = from_end < from + MAX_PATH && to_end < to + MAX_PATH ? SYS(open, from, O_RDONLY | O_DIRECTORY) : -1;
    failed |= folder < 0;
    *from_end++ = *to_end++ = '/';
    for (long bytes; (bytes = SYS(getdents64, folder, entries, sizeof entries)) > 0;) {
        for (long at = 0; at < bytes; at += *(unsigned short *)(entries + at + 16)) {
            const char *name = entries + at + 19;
            if (same(name, ".") || same(name, "..")) continue;
            char *from_next = copy_text(from_end, name), *to_next = copy_text(to_end, name);
            copy_of_file();
            if (entries[at + 18] == DT_DIR) copy_below(from_next, to_next);
        }
    }
    SYS(close, folder);
}

int copy_attributes(const char *source, const char *target, int below)
{
    if (length(source) >= MAX_PATH || length(target) >= MAX_PATH) return 1;
    char *from_end = copy_text(from, source), *to_end = copy_text(to, target);
    if (below) copy_below(from_end, to_end);
    else copy_of_file();
    return failed;
}
