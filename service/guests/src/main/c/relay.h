/* The relay: carries connections between sockets of this guest and a peer (docs/inside/relay.md). */
#ifndef RELAY_H
#define RELAY_H

#include "agent.h"

#define AF_UNIX 1
#define AF_INET 2
#define AF_INET6 10
#define STREAM (1 /* SOCK_STREAM */ | O_NONBLOCK | O_CLOEXEC)

#define MAX_PORTS 256
#define MAX_SOCKETS 64
#define MAX_LISTENERS (2 * MAX_PORTS)

#define SOCKETS_READY "/dev/.queztl/sockets.ready"
#define PORTS_READY "/dev/.queztl/ports.ready"

/* A TCP port on which a program listens, as it is sent to the peer. */
struct port {
    uint16_t number;
    uint16_t wide; /* 0: on loopback only */
};

/* A socket whose clients are carried to the peer. */
struct listener {
    int file;
    uint32_t target; /* a port, or the index of a Unix socket */
    int wide;
};

/* listeners.c */
extern struct listener listeners[MAX_LISTENERS];
extern int listener_count;
int listen_at_path(const char *path, int index); /* false if it cannot */
void mirror_ports(const struct port *ports, int count);
int scan_ports(struct port *ports); /* those of other programs; returns their number */
int connect_to_port(uint32_t number); /* one of the last scan; negative if it cannot */

#endif
