/* Extended attributes of the files in tar archives: the guest's tar passes over them. */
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

/* Records "LENGTH KEY=VALUE\n": sets the attributes, or else takes the path. False if the kernel refuses one. */
static int take_records(long bytes, int attributes)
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
        if (!attributes && starts(key, "path=")) {
            size_t size = records + next - value - 2;
            append(0, (unsigned char *)value + 1, size < sizeof path ? size : 0);
        }
        if (!attributes || !starts(key, prefix)) continue;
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
                done &= take_records(bytes, 0) && take_records(bytes, 1);
            }
            bytes = named = 0;
        }
        at += (size + BLOCK - 1) & -BLOCK;
    }
    return done;
}

/* ---- packing */

/* Reads or writes all of the bytes. */
static int transfer(int call_number, int file, void *data, long bytes)
{
    for (long at = 0, n; at < bytes; at += n) {
        if ((n = call(call_number, file, (long)data + at, bytes - at, 0, 0)) <= 0) return 0;
    }
    return 1;
}

static void put_octal(unsigned char *to, int digits, long value)
{
    for (to[digits] = 0; digits--; value >>= 3) to[digits] = '0' + (value & 7);
}

/* Writes a pax header, if the file at the path has capabilities. */
static int put_capability(void)
{
    static const char key[] = "00 SCHILY.xattr.security.capability=";
    unsigned char pax[2 * BLOCK] = {0}, *record = pax + BLOCK;
    long bytes = SYS(lgetxattr, path, "security.capability", record + sizeof key - 1, 32), sum = 0;
    if (bytes <= 0) return 1;
    bytes += sizeof key;
    memcpy(record, key, sizeof key - 1);
    memcpy(record, decimal(bytes), 2);
    record[bytes - 1] = '\n';
    memcpy(pax, header, BLOCK);
    pax[156] = 'x';
    put_octal(pax + 124, 11, bytes);
    memset(pax + 148, ' ', 8);
    for (int i = 0; i < BLOCK; i++) sum += pax[i];
    put_octal(pax + 148, 6, sum);
    return transfer(__NR_write, 1, pax, sizeof pax);
}

int add_capabilities(void)
{
    SYS(fcntl, 0, F_SETPIPE_SZ, 1 << 20);
    for (int named = 0; transfer(__NR_read, 0, header, BLOCK);) {
        long left = (size_of_entry() + BLOCK - 1) & -BLOCK;
        int type = header[156];
        if (type == '0' && !named) name_of_entry();
        if (type == '0' && !put_capability()) return 0;
        if (!transfer(__NR_write, 1, header, BLOCK)) return 0;
        if (type == 'L' && left < (long)sizeof path) {
            if (!transfer(__NR_read, 0, path, left) || !transfer(__NR_write, 1, path, left)) return 0;
            path[left] = 0;
            left = 0;
        }
        named = type == 'L';
        for (long n; left > 0; left -= n) {
            if ((n = call(__NR_splice, 0, 0, 1, 0, left)) <= 0) return 0;
        }
    }
    return 1;
}
