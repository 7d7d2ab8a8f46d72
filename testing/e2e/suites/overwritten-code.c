/* Has a disk overwrite hot code in place by DMA, and checks that the new code runs.
 * usage: overwritten-code DISK; it overwrites the disk's first pages. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { PAGE = 4096, VERSIONS = 8, CALLS = 50000 };

int main(int count, char **arguments) {
    int disk = count == 2 ? open(arguments[1], O_RDWR | O_DIRECT) : -1;
    unsigned char *code =
        mmap(0, PAGE, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (disk < 0 || code == MAP_FAILED) return perror("open"), 1;
    for (int version = 0; version < VERSIONS; version++) {
        unsigned char function[] = {0xb8, version, 0, 0, 0, 0xc3}; /* mov eax, version; ret */
        memcpy(code, function, sizeof function);
        if (pwrite(disk, code, PAGE, version * PAGE) != PAGE) return perror("write"), 1;
    }
    for (int version = 0; version < VERSIONS; version++) {
        if (pread(disk, code, PAGE, version * PAGE) != PAGE) return perror("read"), 1;
        for (int call = 0; call < CALLS; call++) {
            int result = ((int (*)(void))code)();
            if (result != version) return printf("stale: %d, not %d\n", result, version), 1;
        }
    }
    puts("fresh");
}
