/* What the agent needs of Linux on x86-64: system calls without a C library. */
#ifndef LINUX_H
#define LINUX_H

#include <asm/unistd.h>
#include <linux/errno.h>
#include <linux/fcntl.h>
#include <linux/poll.h>
#include <linux/signal.h>
#include <linux/signalfd.h>
#include <linux/stat.h>
#include <asm/ioctls.h>
#include <asm/termios.h>
#include <stddef.h>
#include <stdint.h>

#define COPY_BYTES 32768 /* what the kernel takes of one write to a VirtIO port */

static inline long call(long number, long a, long b, long c, long d, long e)
{
    long result;
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = e;
    register long r9 __asm__("r9") = 0;
    __asm__ volatile("syscall"
                     : "=a"(result)
                     : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return result;
}

/* SYS(name, arguments...), with one argument at least */
#define SYS(name, ...) SYS_(__NR_##name, __VA_ARGS__, 0, 0, 0, 0, 0)
#define SYS_(number, a, b, c, d, e, ...) \
    call(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e))

/* These two need ioperm(2). */
static inline uint32_t read_port(uint16_t port)
{
    uint32_t value;
    __asm__ volatile("inl %1, %0" : "=a"(value) : "Nd"(port));
    return value;
}

static inline void write_port(uint16_t port, uint32_t value)
{
    __asm__ volatile("outl %0, %1" : : "a"(value), "Nd"(port));
}

static inline size_t length(const char *text)
{
    size_t n = 0;
    while (text[n]) n++;
    return n;
}

static inline int starts(const char *text, const char *with)
{
    while (*with && *text == *with) text++, with++;
    return !*with;
}

static inline int same(const char *a, const char *b)
{
    while (*a && *a == *b) a++, b++;
    return *a == *b;
}

/* Copies a text, and returns where its NUL is. */
static inline char *copy_text(char *to, const char *text)
{
    while ((*to = *text++)) to++;
    return to;
}

/* GCC calls these for copies of its own, too. */
void *memcpy(void *to, const void *from, size_t bytes);
void *memset(void *to, int value, size_t bytes);
void *memmove(void *to, const void *from, size_t bytes);

#endif
