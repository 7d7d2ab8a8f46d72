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

/* Frames: connection[4], length[3], kind[1], then so many bytes; numbers are little-endian. */
enum kind {
    PORTS = 1, /* all ports on which the sender's side listens */
    OPEN,      /* target[4] */
    DATA,
    MORE,  /* bytes[4]: the sender takes so many more */
    END,   /* no more data follows */
    CLOSE, /* nor does the sender take any; a reset unless END came first */
    LAST,  /* the sender's socket is dead: take the rest of its data, whatever the program reads */
    FLUSH, /* answered by FLUSHED */
    FLUSHED,
};

#define OWN 0x80000000 /* in a connection's number: the sender of the frame has opened it */
#define MAX_DATA (32 * 1024 - HEADER)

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

/* relay.c */
void fail(const char *what, const char *name) __attribute__((noreturn));
int has_output_room(void);
unsigned char *next_payload(void);
void put(uint32_t id, int kind, const void *data, size_t bytes); /* null data is at next_payload */

/* carry.c */
enum cause { TIME_PASSED, PEER_GONE, CONTAINER_ENDED, ALL_QUIET };
extern int socket_events; /* readable when take_socket_events has work */
extern int open_count;
extern int lingering; /* a socket waits for something that raises no event */
int prepare_connections(void);
int takes_clients(void);
int accept_client(const struct listener *listener); /* false if there was none */
void take_socket_events(void);
void take_connection_frame(uint32_t id, int kind, const unsigned char *data, size_t bytes);
void revisit_connections(enum cause cause);
int has_due_connections(void);
void serve_connections(void);

#endif
