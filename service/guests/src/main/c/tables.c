/* The kernel's tables of TCP sockets (proc_net(5)). */
#include "relay.h"

uint32_t hexadecimal(const char **at, int digits)
{
    uint32_t value = 0;
    for (; digits-- && **at; ++*at) value = value << 4 | (**at <= '9' ? **at - '0' : **at - 'A' + 10);
    return value;
}

const char *column(const char *at, int index)
{
    for (;; index--) {
        while (*at == ' ') at++;
        if (!index) return at;
        while (*at && *at != ' ') at++;
    }
}

static void read_table(const char *path, int family, int (*take)(const char *line, int family))
{
    static char text[1024], line[256];
    int file = SYS(open, path, O_RDONLY | O_CLOEXEC, 0), lines = 0, more = 1;
    size_t used = 0;
    for (long n; more && (n = SYS(read, file, text, sizeof text)) > 0;) {
        for (long i = 0; more && i < n; i++) {
            if (text[i] != '\n') {
                if (used < sizeof line - 1) line[used++] = text[i];
                continue;
            }
            line[used] = 0;
            used = 0;
            more = !lines++ || take(line, family);
        }
    }
    SYS(close, file);
}

void read_tcp_tables(int (*take)(const char *line, int family))
{
    read_table("/proc/net/tcp", AF_INET, take);
    read_table("/proc/net/tcp6", AF_INET6, take);
}
