/* Gives a cached guest its MAC address, and its address in the default network; DHCP would take a tenth of a second. */
#include "agent.h"
#include <linux/rtnetlink.h>
#include <linux/sockios.h>

#define AF_INET 2
#define AF_NETLINK 16
#define SOCK_DGRAM 2
#define ARPHRD_ETHER 1
#define EMBEDDED_DNS 0x7f00000b

static void set_field(int socket, unsigned long request, uint32_t value)
{
    struct {
        char name[16];
        uint16_t family, port;
        uint32_t address;
        char rest[16];
    } interface = {"eth0", AF_INET, 0, __builtin_bswap32(value), {0}};
    SYS(ioctl, socket, request, &interface);
}

static void add_route(int socket, uint32_t to, int bits, uint32_t gateway, int table)
{
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
        struct {
            struct rtattr kind;
            uint32_t address;
        } attributes[2];
    } request = {
        {sizeof request, RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_REPLACE, 0, 0},
        {AF_INET, bits, 0, 0, table, RTPROT_BOOT, RT_SCOPE_UNIVERSE, RTN_UNICAST, 0},
        {{{8, RTA_DST}, __builtin_bswap32(to)}, {{8, RTA_GATEWAY}, __builtin_bswap32(gateway)}},
    };
    SYS(write, socket, &request, sizeof request);
}

static void set_mac(const char *settings)
{
    const char *at = next_setting(&settings, 'e');
    if (!at) return;
    struct __attribute__((packed)) {
        char name[16];
        uint16_t type;
        uint64_t address;
        char rest[14];
    } interface = {"eth0", ARPHRD_ETHER, __builtin_bswap64(read_number(&at) << 16), {0}};
    int socket = SYS(socket, AF_INET, SOCK_DGRAM | O_CLOEXEC, 0);
    SYS(ioctl, socket, SIOCSIFHWADDR, &interface);
    SYS(close, socket);
}

void set_address(const char *settings)
{
    set_mac(settings);
    const char *at = next_setting(&settings, 'a');
    if (!at) return;
    uint32_t address = read_number(&at), bits = read_number(&at), gateway = read_number(&at);
    int socket = SYS(socket, AF_INET, SOCK_DGRAM | O_CLOEXEC, 0);
    set_field(socket, SIOCSIFADDR, address);
    set_field(socket, SIOCSIFNETMASK, ~0U << (32 - bits));
    SYS(close, socket);
    socket = SYS(socket, AF_NETLINK, SOCK_DGRAM | O_CLOEXEC, NETLINK_ROUTE);
    add_route(socket, 0, 0, gateway, RT_TABLE_MAIN);
    add_route(socket, EMBEDDED_DNS, 32, gateway, RT_TABLE_LOCAL);
    SYS(close, socket);
}
