/*
 * Hands a command line to a process of a pool that waits for it (docs/inside/starts.md#pools), and
 * ends as that does: nobody has to wait for a Java to start. A static program without a C library;
 * scripts/agent.sh builds it.
 *
 *   client SCRIPT WORDS...
 *
 *   SCRIPT  is run with the words if nobody takes them, and QUEZTL_ASKED in its environment
 */
#include "linux.h"
#include <asm/stat.h>
#include <linux/socket.h>
#include <linux/un.h>

#define AF_UNIX 1

#define MOST 200000 /* bytes of environment and words that go through a socket at once */
#define INTERNAL 125
#define LAST_MILLIS 75000 /* after a signal, the guest may take a minute to shut down */
#define SUFFIX ".sock"

static const char SOURCE[] __attribute__((used)) = "source " SOURCE_HASH;
static const char ASKED[] = "QUEZTL_ASKED=1";

struct part {
    const void *start;
    size_t bytes;
};

struct message {
    void *name;
    int name_bytes;
    struct part *parts;
    size_t count;
    void *control;
    size_t control_bytes;
    int flags;
};

struct rights {
    size_t bytes;
    int level, type, files[3], padding;
};

struct entry {
    uint64_t inode, offset;
    uint16_t bytes;
    uint8_t type;
    char name[];
};

static char *const *environment;

void *memcpy(void *to, const void *from, size_t bytes)
{
    void *start = to;
    __asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(bytes) : : "memory");
    return start;
}

void *memset(void *to, int value, size_t bytes)
{
    void *start = to;
    __asm__ volatile("rep stosb" : "+D"(to), "+c"(bytes) : "a"(value) : "memory");
    return start;
}

static const char *variable(const char *name)
{
    size_t n = length(name);
    for (char *const *each = environment; *each; each++) {
        if (starts(*each, name) && (*each)[n] == '=') return *each + n + 1;
    }
    return "";
}

/* Puts a text behind others; false if there is no room for it. */
static int append(char *to, size_t room, const char *text)
{
    size_t at = length(to), n = length(text);
    if (at + n + 1 > room) return 0;
    memcpy(to + at, text, n + 1);
    return 1;
}

static void append_number(char *to, size_t room, unsigned number)
{
    char digits[12];
    int at = sizeof digits - 1;
    digits[at] = 0;
    do {
        digits[--at] = '0' + number % 10;
        number /= 10;
    } while (number);
    append(to, room, digits + at);
}

/* Reads so many bytes; false at the end of what comes. */
static int receive(int socket, void *to, size_t bytes)
{
    for (size_t done = 0; done < bytes;) {
        long n = SYS(read, socket, (char *)to + done, bytes - done);
        if (n <= 0) return 0;
        done += n;
    }
    return 1;
}

enum answer { GONE, NO, YES };

/* Asks the process behind a socket. */
static enum answer ask(int socket, const char *path, struct part *parts, int count)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (!append(address.sun_path, sizeof address.sun_path, path)) return GONE;
    if (SYS(connect, socket, &address, sizeof address)) return GONE;
    struct rights rights = {16 + 12, 1 /* SOL_SOCKET */, 1 /* SCM_RIGHTS */, {0, 1, 2}, 0};
    struct message message = {0, 0, parts, count, &rights, sizeof rights, 0};
    size_t all = 0;
    for (int i = 0; i < count; i++) all += parts[i].bytes;
    if (SYS(sendmsg, socket, &message, 0x4000 /* MSG_NOSIGNAL */) != (long)all) return GONE;
    unsigned char said[5];
    return !receive(socket, said, sizeof said) ? GONE : said[4] ? YES : NO;
}

/* Ends as the process does that has taken the command, or has it end. */
static void follow(int socket, int signals)
{
    int left = 0, said[3];
    struct pollfd wait[2] = {{socket, POLLIN, 0}, {signals, POLLIN, 0}};
    while (SYS(poll, wait, left ? 1 : 2, left ? LAST_MILLIS : -1) > 0 && !wait[0].revents) {
        struct signalfd_siginfo signal;
        if (SYS(read, signals, &signal, sizeof signal) == sizeof signal) {
            left = 128 + signal.ssi_signo;
            SYS(shutdown, socket, 1 /* SHUT_WR */);
        }
    }
    if (!wait[0].revents || !receive(socket, said, sizeof said)) {
        static const char gone[] =
            "queztl: the process with the VM has gone away; run it again.\n";
        if (!left) SYS(write, 2, gone, sizeof gone - 1);
        SYS(exit_group, left ? left : INTERNAL);
    }
    /* Until it has ended it may take what is typed for whoever reads next. */
    if (said[2]) receive(socket, said, sizeof said);
    SYS(exit_group, left ? left : said[1]);
}

/* Asks those who wait in one folder, until one has answered. */
static void ask_in(const char *folder, struct part *parts, int count, int signals)
{
    char names[8192];
    int files = SYS(open, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (files < 0) return;
    long n;
    while ((n = SYS(getdents64, files, names, sizeof names)) > 0) {
        for (long at = 0; at < n; at += ((struct entry *)(names + at))->bytes) {
            const char *name = ((struct entry *)(names + at))->name;
            size_t end = length(name), suffix = sizeof SUFFIX - 1;
            char path[256] = "";
            if (end <= suffix || !same(name + end - suffix, SUFFIX)
                || !append(path, sizeof path, folder) || !append(path, sizeof path, "/")
                || !append(path, sizeof path, name)) continue;
            int socket = SYS(socket, AF_UNIX, 0x80001 /* SOCK_STREAM | SOCK_CLOEXEC */, 0);
            enum answer answer = ask(socket, path, parts, count);
            if (answer == YES) follow(socket, signals);
            SYS(close, socket);
            if (answer == NO) {
                SYS(close, files);
                return; /* all there are alike */
            }
        }
    }
    SYS(close, files);
}

/* Whether nobody else can have put sockets there. */
static int is_private(const char *folder)
{
    struct stat status;
    return !SYS(lstat, folder, &status) && (status.st_mode & 0170077) == 0040000
           && status.st_uid == (unsigned)SYS(geteuid, 0);
}

static void ask_all(struct part *parts, int count, int signals)
{
    char root[200] = "", names[8192];
    const char *runtime = variable("XDG_RUNTIME_DIR");
    if (*runtime == '/') {
        if (!append(root, sizeof root, runtime) || !append(root, sizeof root, "/queztl")) return;
    } else {
        append(root, sizeof root, "/tmp/queztl-");
        append_number(root, sizeof root, SYS(geteuid, 0));
    }
    if (!is_private(root) || !append(root, sizeof root, "/pools")) return;
    int folders = SYS(open, root, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    long n;
    while (folders >= 0 && (n = SYS(getdents64, folders, names, sizeof names)) > 0) {
        for (long at = 0; at < n; at += ((struct entry *)(names + at))->bytes) {
            const char *name = ((struct entry *)(names + at))->name;
            char path[256] = "";
            if (*name != '.' && append(path, sizeof path, root) && append(path, sizeof path, "/")
                && append(path, sizeof path, name)) ask_in(path, parts, count, signals);
        }
    }
}

/* A job in the background has no terminal, and would give one away. */
static int has_its_terminal(void)
{
    int group;
    return SYS(ioctl, 0, TIOCGPGRP, &group) || group == SYS(getpgrp, 0);
}

static void hand_over(int count, char **words)
{
    const char *end = words[count - 1] + length(words[count - 1]) + 1;
    char *const *last = environment;
    while (last[0] && last[1]) last++;
    if (!*last || count < 3 || *environment != end) return; /* the kernel puts them in a row */
    const char *all = *last + length(*last) + 1;
    struct part parts[] = {
        {0, 4}, {"", 1}, {words[1], length(words[1]) + 1}, {*environment, all - *environment},
        {"", 1}, {words[2], end - words[2]},
    };
    int bytes = 0, many = sizeof parts / sizeof *parts;
    for (int i = 1; i < many; i++) bytes += parts[i].bytes;
    parts[0].start = &bytes;
    uint64_t leaving = 1 << 0 | 1 << 1 | 1 << 2 | 1 << 14, before; /* HUP, INT, QUIT, TERM */
    if (bytes > MOST || !has_its_terminal()) return;
    SYS(rt_sigprocmask, 0 /* SIG_BLOCK */, &leaving, &before, sizeof leaving);
    int signals = SYS(signalfd4, -1, &leaving, sizeof leaving, 02000000 /* SFD_CLOEXEC */);
    if (signals >= 0) ask_all(parts, many, signals);
    SYS(rt_sigprocmask, 2 /* SIG_SETMASK */, &before, 0, sizeof before);
}

static __attribute__((used)) void first(long *stack)
{
    int count = *stack;
    char **words = (char **)(stack + 1);
    environment = words + count + 1;
    if (count < 2) SYS(exit_group, 0); /* it runs on this host */
    hand_over(count, words);
    size_t variables = 0;
    while (environment[variables]) variables++;
    const char *all[variables + 2];
    for (size_t i = 0; i < variables; i++) all[i] = environment[i];
    all[variables] = ASKED;
    all[variables + 1] = 0;
    SYS(execve, words[1], words + 1, all);
    SYS(exit_group, INTERNAL);
}

__asm__(".globl _start\n_start: mov %rsp, %rdi\n and $-16, %rsp\n call first\n");
