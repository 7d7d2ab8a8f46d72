/* Extended attributes of files that were unpacked from a tar archive: the guest's tar passes over them. */
#include "agent.h"

#define BLOCK 512
#define MAX_RECORDS (1 << 20)

static unsigned char header[BLOCK];
static char records[MAX_RECORDS + 1], path[4097];

/* Octal digits, or GNU's binary numbers for what is too large for them. */
static long size_of_entry(void)
{
    long value = 0;
    for (int i = 124; i < 136; i++) {
        if (header[124] & 0x80) {
            value = value << 8 | (i == 124 ? header[i] & 0x3f : header[i]);
        } else if (header[i] >= '0' && header[i] <= '7') {
            value = value << 3 | (header[i] - '0');
        }
    }
    return value;
}

static size_t append(size_t at, const unsigned char *text, size_t most)
{
    while (most-- && *text) path[at++] = *text++;
    path[at] = 0;
    return at;
}

static void name_of_entry(void)
{
    size_t at = 0;
    if (same((char *)header + 257, "ustar") && header[345]) {
        at = append(0, header + 345, 155);
        path[at++] = '/';
    }
    append(at, header, 100);
}

/* Records "LENGTH KEY=VALUE\n"; false if the kernel refuses one. */
static int set(long bytes)
{
    static const char prefix[] = "SCHILY.xattr.";
    const char *file = path;
    int done = 1;
    while (*file == '/') file++; /* as tar does */
    for (long at = 0, next; at < bytes; at = next) {
        long number = 0, i = at;
        while (i < bytes && records[i] >= '0' && records[i] <= '9' && number <= bytes) {
            number = 10 * number + records[i++] - '0';
        }
        next = at + number;
        if (next <= i + 1 || next > bytes) return 0;
        char *key = records + i + 1, *value = key;
        while (value < records + next && *value != '=') value++;
        if (value == records + next) return 0;
        if (!starts(key, prefix)) continue;
        *value++ = 0;
        long error = SYS(lsetxattr, file, key + sizeof prefix - 1, value, records + next - 1 - value, 0);
        /* Shared folders have none, and tar may have left the file out. */
        done &= !error || error == -EOPNOTSUPP || error == -ENOENT;
    }
    return done;
}

int set_attributes(const char *folder, long at)
{
    long bytes = 0;
    int named = 0, done = 1;
    if (SYS(chdir, folder) < 0) return 0;
    while (SYS(pread64, 0, header, BLOCK, at) == BLOCK && header[0]) {
        long size = size_of_entry();
        int type = header[156];
        at += BLOCK;
        if (size < 0) return 0;
        if (type == 'x') {
            bytes = size <= MAX_RECORDS && SYS(pread64, 0, records, size, at) == size ? size : 0;
        } else if (type == 'L') {
            named = size < (long)sizeof path && SYS(pread64, 0, path, size, at) == size;
            path[named ? size : 0] = 0;
        } else if (type != 'K' && type != 'g' && type != 'V') {
            if (bytes && type != '1') {
                if (!named) name_of_entry();
                done &= set(bytes);
            }
            bytes = named = 0;
        }
        at += (size + BLOCK - 1) & -BLOCK;
    }
    return done;
}
