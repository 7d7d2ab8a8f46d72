/* The relay's listening sockets, and those of the guest's other programs. */
#include "relay.h"

#define BACKLOG 1024
#define MS_BIND 4096
#define MNT_DETACH 2

/* struct sockaddr_in and sockaddr_in6 */
struct address {
    uint16_t family, port;
    uint32_t v4, v6[4], scope;
};

struct listener listeners[MAX_LISTENERS];
int listener_count;

/* Where the ports of the last scan are reached. */
static struct address found[MAX_PORTS];
static struct port found_ports[MAX_PORTS];
static int found_count;

static int listen_on(int file, const void *address, size_t bytes, uint32_t target, int wide)
{
    if (listener_count == MAX_LISTENERS || SYS(bind, file, address, bytes) < 0 ||
        SYS(listen, file, BACKLOG) < 0) {
        SYS(close, file);
        return 0;
    }
    listeners[listener_count++] = (struct listener){file, target, wide};
    return 1;
}

/* The socket is mounted over the file at the path, which may be read-only or a folder of the host. */
int listen_at_path(const char *path, int index)
{
    static const char prefix[] = "/dev/.queztl/socket-";
    struct { uint16_t family; char path[108]; } address = {AF_UNIX, {0}};
    const char *number = decimal(index);
    memcpy(address.path, prefix, sizeof prefix);
    memcpy(address.path + sizeof prefix - 1, number, length(number));
    SYS(umount2, path, MNT_DETACH); /* that of an earlier relay */
    SYS(unlink, address.path);
    return listen_on(SYS(socket, AF_UNIX, STREAM, 0), &address, sizeof address, index, 0) &&
           SYS(chmod, address.path, 0666) == 0 && SYS(mount, address.path, path, 0, MS_BIND, 0) == 0;
}

static struct address address_of(int family, uint16_t port, int wide)
{
    struct address address = {family, __builtin_bswap16(port), 0, {0}, 0};
    if (!wide && family == AF_INET) address.v4 = __builtin_bswap32(0x7f000001);
    if (!wide && family == AF_INET6) address.v6[3] = __builtin_bswap32(1);
    return address;
}

static int listen_on_port(int family, struct port port)
{
    struct address address = address_of(family, port.number, port.wide);
    int file = SYS(socket, family, STREAM, 0), on = 1;
    SYS(setsockopt, file, 1 /* SOL_SOCKET */, 2 /* SO_REUSEADDR */, &on, sizeof on);
    if (family == AF_INET6) SYS(setsockopt, file, 41 /* IPPROTO_IPV6 */, 26 /* IPV6_V6ONLY */, &on, sizeof on);
    return listen_on(file, &address, sizeof address, port.number, port.wide);
}

static int is_mirrored(uint32_t number)
{
    for (int i = 0; i < listener_count; i++) {
        if (listeners[i].target == number) return 1;
    }
    return 0;
}

static int is_found(uint32_t number)
{
    for (int i = 0; i < found_count; i++) {
        if (__builtin_bswap16(found[i].port) == number) return i;
    }
    return -1;
}

/* Listens on these ports and no others. A port that a program of this guest has stays its own. */
void mirror_ports(const struct port *ports, int count)
{
    for (int i = listener_count - 1; i >= 0; i--) {
        int j = 0;
        while (j < count && (ports[j].number != listeners[i].target || ports[j].wide != listeners[i].wide)) j++;
        if (j < count) continue;
        SYS(close, listeners[i].file);
        listeners[i] = listeners[--listener_count];
    }
    for (int i = 0; i < count; i++) {
        if (!ports[i].number || is_mirrored(ports[i].number) || is_found(ports[i].number) >= 0) continue;
        if (listen_on_port(AF_INET, ports[i])) listen_on_port(AF_INET6, ports[i]);
    }
}

/* Reads "0: ADDRESS:PORT ADDRESS:PORT STATE ...". The kernel lists the listening sockets first, so the
   many connections of a server are not read. */
static int take_line(const char *line, int family)
{
    uint32_t words[4] = {0};
    const char *at = column(line, 1);
    if (!starts(column(line, 3), "0A")) return 0;
    for (int i = 0; i < (family == AF_INET ? 1 : 4); i++) words[i] = hexadecimal(&at, 8);
    at++;
    uint16_t number = hexadecimal(&at, 4);
    if (is_mirrored(number)) return 1;

    /* Java's servers show an address of IPv4 as ::ffff:ADDRESS. */
    if (family == AF_INET6 && !words[0] && !words[1] && words[2] == 0xffff0000) {
        family = AF_INET;
        words[0] = words[3];
        words[2] = words[3] = 0;
    }
    struct address address = address_of(family, number, 0);
    int any = !(words[0] | words[1] | words[2] | words[3]);
    int loopback = family == AF_INET ? (words[0] & 0xff) == 127
                                     : !(words[0] | words[1] | words[2]) && words[3] == address.v6[3];
    if (!any) memcpy(family == AF_INET ? &address.v4 : address.v6, words, family == AF_INET ? 4 : 16);
    int index = is_found(number);
    if (index >= 0) {
        found_ports[index].wide |= !loopback;
    } else if (found_count < MAX_PORTS) {
        found_ports[found_count] = (struct port){number, !loopback};
        found[found_count++] = address;
    }
    return 1;
}

int scan_ports(struct port *ports)
{
    found_count = 0;
    read_tcp_tables(take_line);
    memcpy(ports, found_ports, found_count * sizeof *ports);
    return found_count;
}

int connect_to_port(uint32_t number)
{
    int index = is_found(number);
    if (index < 0) return -1;
    int file = SYS(socket, found[index].family, STREAM, 0);
    long error = SYS(connect, file, &found[index], sizeof found[index]);
    if (error == 0 || error == -EINPROGRESS) return file;
    SYS(close, file);
    return -1;
}
