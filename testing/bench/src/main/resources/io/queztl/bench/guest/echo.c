/* The guest of './dev bench --migrate': echo FILLED_MIB BUSY_MIB
 * Fills memory with data that does not compress, and then echoes UDP datagrams on port 7. With
 * BUSY_MIB above 0, a second process rewrites that much memory without a break. */
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static uint64_t fill(volatile uint64_t *words, size_t count, uint64_t x)
{
    for (size_t i = 0; i < count; i++) {
        x = x * 6364136223846793005u + 1442695040888963407u;
        words[i] = x;
    }
    return x;
}

static uint64_t *allocate(size_t bytes)
{
    uint64_t *words = malloc(bytes);
    if (!words) {
        perror("malloc");
        exit(1);
    }
    return words;
}

int main(int argc, char **argv)
{
    if (argc != 3)
        return 2;
    size_t filled = strtoul(argv[1], NULL, 10) << 20, busy = strtoul(argv[2], NULL, 10) << 20;
    if (busy && fork() == 0) {
        uint64_t *words = allocate(busy);
        if (nice(19) < 0)
            return 1;
        for (uint64_t x = 2;;)
            x = fill(words, busy / 8, x);
    }
    fill(allocate(filled), filled / 8, 1);

    int s = socket(AF_INET, SOCK_DGRAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7)};
    if (bind(s, (struct sockaddr *)&address, sizeof address) < 0) {
        perror("bind");
        return 1;
    }
    for (;;) {
        char data[64];
        socklen_t length = sizeof address;
        ssize_t n = recvfrom(s, data, sizeof data, 0, (struct sockaddr *)&address, &length);
        if (n > 0)
            sendto(s, data, n, 0, (struct sockaddr *)&address, length);
    }
}
