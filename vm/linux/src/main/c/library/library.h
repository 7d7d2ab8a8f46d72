/* The library that a confined JVM loads, and one that forks. It enforces nothing: the kernel and the broker do. */
#ifndef LIBRARY_H
#define LIBRARY_H

#include "../protocol.h"
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define EXPORT __attribute__((visibility("default")))

/* The connection to the broker, and whether that has its rules. */
extern int broker, has_rules;

/* Sends the broker a request; returns a descriptor, 0, or minus errno. It closes the given descriptors. */
long ask(struct request *request, int one, int other, const void *value, size_t bytes);

/* Returns the function that stands in for one of the C library, or null. */
void *substitute(const char *name);

/* Makes the JDK's libraries call the substitutes; returns 0 or minus errno. */
long redirect_imports(void);

/* Turns minus errno into the C library's way to fail. */
static inline int outcome(long result)
{
    if (result >= 0) return result;
    errno = -result;
    return -1;
}

#endif
