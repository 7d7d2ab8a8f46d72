/* What a confined process and its broker exchange (docs/inside/confinement.md). */
#ifndef PROTOCOL_H
#define PROTOCOL_H

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>

/* AccessRules.java explains these. A rule is three C strings: rights in decimal, base, pattern. */
enum {
    READ = 1,
    LIST = 2,
    WRITE = 4,
    DELETE = 8,
    NEW = 16,
    PUBLISH = 32,
    CONNECT = 64,
    LISTEN = 128,
    SYMLINK = 256,
    OWN = 512,
    KEEP = 1024,
    GRANTS = 2048,
    KERNEL = 4096,
    ON_REQUEST = 8192,
    CONTROL = 16384,
    FOLLOW = 32768,
    DESCRIBE = 1 << 20,
};

/* The broker's descriptors when it starts. */
enum { CHANNEL = 0, RULES = 1 };

enum operation {
    /* On the file of the first descriptor. */
    DO_OPEN,
    DO_CONNECT,
    DO_CHMOD,
    DO_TIMES,
    DO_TRUNCATE,
    DO_SET_ATTRIBUTE,
    DO_REMOVE_ATTRIBUTE,
    /* On a name in the folder of the first descriptor. */
    DO_CREATE,
    DO_MKDIR,
    DO_SYMLINK,
    DO_LISTEN,
    DO_UNLINK,
    DO_DESCRIBE, /* the second descriptor has the text; the reply carries the helper's output */
    /* On two such names. */
    DO_LINK,
    DO_RENAME,
    /* On no file. */
    DO_SIGNAL,
    /* Also before DO_BEGIN. */
    DO_ACCEPT,
    DO_TRANSLATE,
    DO_RENOUNCE,
    /* Until DO_BEGIN, the process is trusted. */
    DO_DESCRIBE_HELPER,
    DO_BEGIN,
};

/* The reply is a long, 0 or minus errno, and may carry a descriptor. */
struct request {
    long operation;
    long numbers[4];
    char names[2][NAME_MAX + 1];
};

/* The value of an attribute, or other data, follows its request. */
#define MAX_VALUE 65536

static inline long call(long number, long a, long b, long c, long d, long e)
{
    long result;
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = e;
    __asm__ volatile("syscall"
                     : "=a"(result)
                     : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8)
                     : "rcx", "r11", "memory");
    return result;
}

/* SYS(name, arguments...), with one argument at least, returns minus errno on failure. */
#define SYS(name, ...) SYS_(SYS_##name, __VA_ARGS__, 0, 0, 0, 0, 0)
#define SYS_(number, a, b, c, d, e, ...) \
    call(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e))

static inline _Noreturn void quit(void)
{
    for (;;) SYS(exit, 0);
}

static inline const char *next_text(const char *text)
{
    while (*text++) continue;
    return text;
}

static inline long decimal(const char *text)
{
    long number = 0;
    while (*text >= '0' && *text <= '9') number = 10 * number + *text++ - '0';
    return number;
}

/* These two return where the NUL is. */
static inline char *put_text(char *to, const char *text)
{
    while ((*to = *text++)) to++;
    return to;
}

static inline char *put_number(char *to, unsigned number)
{
    if (number > 9) to = put_number(to, number / 10);
    *to++ = '0' + number % 10;
    *to = 0;
    return to;
}

struct descriptors {
    size_t bytes;
    int level, type, files[2];
};

/* Sends a message with the descriptors before the first negative one. */
static inline long send_message(int channel, struct iovec *parts, int count, int one, int other)
{
    struct descriptors with = {CMSG_LEN(other < 0 ? 4 : 8), SOL_SOCKET, SCM_RIGHTS, {one, other}};
    struct msghdr message = {0, 0, parts, count, &with, one < 0 ? 0 : sizeof with, 0};
    long result;
    while ((result = SYS(sendmsg, channel, &message, MSG_NOSIGNAL)) == -EINTR) continue;
    return result;
}

/* Descriptors that the message lacks are -1. */
static inline long receive_message(int channel, struct iovec *parts, int count, int files[2])
{
    struct descriptors with = {0, 0, 0, {-1, -1}};
    struct msghdr message = {0, 0, parts, count, &with, sizeof with, 0};
    long result;
    while ((result = SYS(recvmsg, channel, &message, MSG_CMSG_CLOEXEC)) == -EINTR) continue;
    files[0] = with.files[0];
    files[1] = with.files[1];
    return result;
}

#endif
