/* Accepts the clients of the control socket, and makes grants for those that make none. */
#ifndef CLIENTS_H
#define CLIENTS_H

#include "../protocol.h"

/* Gives a new socket an address by which all brokers know that a confined process speaks through it. */
long mark_as_confined(int socket);

/*
 * Returns the next client's connection, or one to its relay; or minus errno.
 * A request needs a grant only if it contains one of the 'signs', texts that end with an empty one.
 */
long accept_client(int listener, const char *signs);

#endif
