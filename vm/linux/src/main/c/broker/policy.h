/* What the rules allow at a path. All paths are absolute, and have no symbolic links. */
#ifndef POLICY_H
#define POLICY_H

#include "../protocol.h"

#define PATH_BYTES (PATH_MAX + NAME_MAX + 2)

/* Rights that follow from those of the rules. */
enum {
    CREATE = 1 << 16,   /* the name may be taken if it is free */
    OWNED = 1 << 17,    /* the process has created it, or a folder above it */
    ANCESTOR = 1 << 18, /* a folder on the way to where the process may create files */
    LINKED = 1 << 19,   /* it may be written even if it has other names */
};

/* Reads the rules; returns 0 or minus errno. */
long read_rules(void);

/* Returns the rights at a path; with 'granted', also those that clients grant at this moment. */
int rights_at(const char *path, int granted);

/* Whether a rule with FOLLOW names this path now, directly or by symbolic links. */
int is_followed(const char *path);

/* Whether a socket that was bound with this address is the control socket. */
int is_control(const char *address);

/* Notes that the process has created a file. */
void own(const char *path);

/* Forgets that, before the file is deleted. */
void disown(const char *path);

/* Uses up the rules that allow one publication at this path. */
void published(const char *path);

#endif
