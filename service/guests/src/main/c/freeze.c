/* Freezes the file systems on the guest's disks, for the instant of a backup. */
#include "agent.h"

#define FIFREEZE 0xc0045877
#define FITHAW 0xc0045878
#define MAX_DISKS 128
#define MOST_MILLIS 10000

/* Returns the next field of /proc/mounts, with its octal escapes undone. */
static char *next_field(char **at)
{
    char *start = *at, *from = start, *to = start;
    for (; *from && *from != ' '; from++) {
        if (*from == '\\' && from[1] && from[2] && from[3]) {
            *to++ = (from[1] & 3) << 6 | (from[2] & 7) << 3 | (from[3] & 7);
            from += 3;
        } else {
            *to++ = *from;
        }
    }
    *at = *from ? from + 1 : from;
    *to = 0;
    return start;
}

/* Opens the first mount of each block device, oldest first. Returns their number, or -1. */
static int open_mounts(int *mounts)
{
    static char text[1 << 18];
    const char *devices[MAX_DISKS];
    int count = 0, file = SYS(open, "/proc/self/mounts", O_RDONLY);
    if (file < 0) return -1;
    for (long n, bytes = 0; (n = SYS(read, file, text + bytes, sizeof text - 1 - bytes)) > 0;) bytes += n;
    for (char *at = text; *at && count < MAX_DISKS;) {
        const char *device = next_field(&at), *path = next_field(&at);
        while (*at && *at++ != '\n');
        int skip = !starts(device, "/dev/");
        for (int i = 0; i < count; i++) skip |= same(devices[i], device);
        if (!skip && (mounts[count] = SYS(open, path, O_RDONLY | O_DIRECTORY)) >= 0) devices[count++] = device;
    }
    return count;
}

int freeze_file_systems(void)
{
    uint64_t all = ALL_SIGNALS;
    int mounts[MAX_DISKS];
    /* A signal must thaw them: a VM that is restored from this moment ends the program by one. */
    block_signals(all);
    struct pollfd ends[] = {{0, POLLIN, 0}, {SYS(signalfd4, -1, &all, 8, 0), POLLIN, 0}};
    int count = open_mounts(mounts), failed = count < 0;
    /* This shortens the freeze, and also reaches shared folders. */
    SYS(sync, 0);
    /* A file system on a loop device needs the older one under it to be writable. */
    for (int i = count - 1; i >= 0; i--) {
        long error = SYS(ioctl, mounts[i], FIFREEZE, 0);
        if (error) mounts[i] = -1;
        failed |= error && error != -EOPNOTSUPP && error != -EBUSY;
    }
    if (!failed) {
        SYS(write, 1, "\n", 1);
        SYS(poll, ends, 2, MOST_MILLIS);
    }
    for (int i = 0; i < count; i++) SYS(ioctl, mounts[i], FITHAW, 0);
    return failed;
}
