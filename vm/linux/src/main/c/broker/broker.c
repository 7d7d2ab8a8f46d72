/*
 * Does for one confined process what its rules allow and the kernel cannot express
 * (docs/inside/confinement.md). A static program without a C library; scripts/agent.sh builds it.
 *
 *   queztl-broker PID LOG
 *
 * The process is hostile. It passes descriptors instead of paths, and the kernel tells where they
 * are, so no symbolic link or ".." of its choice is ever followed here.
 */
#include "clients.h"
#include "helper.h"
#include "policy.h"
#include <linux/prctl.h>
#include <signal.h>
#include <stdio.h>

/* Not an errno: the rules do not allow it. */
#define REFUSED (-4096)
#define OPEN_FLAGS (O_ACCMODE | O_APPEND | O_TRUNC | O_SYNC | O_DIRECT | O_DIRECTORY | O_NONBLOCK)
#define BACKLOG 128
#define MAX_GENERATIONS 8

static const char *const OPERATIONS[] = {
    "open", "connect", "chmod", "utimes", "truncate", "setxattr", "removexattr", "create",
    "mkdir", "symlink", "listen", "unlink", "describe", "link", "rename", "signal"};

/* A file, or a name in a folder. */
struct place {
    int descriptor;
    const char *name; /* empty for the descriptor's own file */
    char handle[32];  /* the descriptor's name in /proc */
    char path[PATH_BYTES];
    struct stat status; /* st_mode is 0 if the name is free */
    int rights;
};

static long process;
static struct request request;
static char value[MAX_VALUE + 2]; /* a list of texts in it always ends */
static struct place places[2];
static int result_file;

static int is_name(const char *name)
{
    for (const char *at = name; *at; at++) {
        if (*at == '/') return 0;
    }
    return name[0] && !(name[0] == '.' && (!name[1] || (name[1] == '.' && !name[2])));
}

static int locate(struct place *place, int descriptor, const char *name)
{
    if (descriptor < 0 || (name && !is_name(name))) return 0;
    place->descriptor = descriptor;
    place->name = name ? name : "";
    put_number(put_text(place->handle, "/proc/self/fd/"), descriptor);
    long bytes = SYS(readlink, place->handle, place->path, PATH_MAX);
    place->path[bytes < 0 ? 0 : bytes] = 0;
    if (bytes == PATH_MAX || place->path[0] != '/') return 0;
    if (name) put_text(put_text(place->path + (bytes == 1 ? 0 : bytes), "/"), name);
    place->status.st_mode = 0;
    SYS(newfstatat, descriptor, place->name, &place->status, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH);
    /* A file that has just been replaced is judged by the name that it had. */
    long mark = bytes - (sizeof " (deleted)" - 1);
    if (!name && !place->status.st_nlink && mark > 0 && place->path[mark] == ' ') place->path[mark] = 0;
    return 1;
}

static int is_readable(const struct place *place)
{
    if (S_ISDIR(place->status.st_mode)) return place->rights & (READ | LIST);
    return place->rights & READ || (S_ISREG(place->status.st_mode) && is_followed(place->path));
}

/* A hard link must not make an image or another snapshot writable. */
static int is_writable(const struct place *place)
{
    return place->rights & WRITE
           && (place->rights & LINKED || S_ISDIR(place->status.st_mode) || place->status.st_nlink <= 1);
}

static long give(long file)
{
    result_file = file;
    return file < 0 ? file : 0;
}

/* Returns a socket that is connected or listens, and so cannot be connected elsewhere. */
static long open_socket(const char *path, int listens)
{
    static struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (next_text(path) - path > (long)sizeof address.sun_path) return -ENAMETOOLONG;
    long bytes = put_text(address.sun_path, path) + 1 - (char *)&address;
    long file = SYS(socket, AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (file < 0) return file;
    long failure = listens ? SYS(bind, file, &address, bytes) : mark_as_confined(file);
    if (!failure) failure = listens ? SYS(listen, file, BACKLOG) : SYS(connect, file, &address, bytes);
    if (failure) SYS(close, file);
    return failure ? failure : file;
}

static long socket_at(const struct place *place, int listens)
{
    if (!*place->name) return open_socket(place->handle, listens);
    long result = SYS(fchdir, place->descriptor);
    if (!result) result = open_socket(place->name, listens);
    SYS(chdir, "/");
    return result;
}

/* Whether a killed process has left a socket or a link where this one may create its own. */
static int is_stale(const struct place *place)
{
    if (place->rights & SYMLINK && S_ISLNK(place->status.st_mode)) {
        return SYS(faccessat, place->descriptor, place->name, F_OK) == -ENOENT;
    }
    if (!(place->rights & LISTEN) || !S_ISSOCK(place->status.st_mode)) return 0;
    long file = socket_at(place, 0);
    SYS(close, file);
    return file == -ECONNREFUSED;
}

static long open_file(const struct place *place, int flags)
{
    int reads = (flags & O_ACCMODE) != O_WRONLY, writes = flags & (O_ACCMODE | O_TRUNC);
    if (reads && !is_readable(place)) return REFUSED;
    if (writes && !is_writable(place)) return REFUSED;
    long file = SYS(open, place->handle, flags | O_NONBLOCK | O_NOCTTY);
    SYS(fcntl, file, F_SETFL, flags);
    return give(file);
}

static int has_prefix(const char *text, const char *prefix)
{
    while (*prefix && *text == *prefix) text++, prefix++;
    return !*prefix;
}

static long change_file(const struct place *place)
{
    const long *numbers = request.numbers;
    const char *name = request.names[1];
    if (!is_writable(place)) return REFUSED;
    switch (request.operation) {
    case DO_CHMOD:
        return SYS(chmod, place->handle, numbers[0] & (S_ISDIR(place->status.st_mode) ? 07777 : 01777));
    case DO_TIMES:
        return SYS(utimensat, AT_FDCWD, place->handle, numbers, 0);
    case DO_TRUNCATE:
        return SYS(truncate, place->handle, numbers[0]);
    }
    /* Shares set ACLs, and keep the owners of symbolic links in the last kind. */
    if (!has_prefix(name, "user.") && !has_prefix(name, "system.posix_acl_") && !has_prefix(name, "trusted.queztl")) {
        return REFUSED;
    }
    if (request.operation == DO_REMOVE_ATTRIBUTE) return SYS(removexattr, place->handle, name);
    if ((unsigned long)numbers[0] > MAX_VALUE) return -E2BIG;
    return SYS(setxattr, place->handle, name, value, numbers[0], numbers[1]);
}

static long create(const struct place *place)
{
    int folder = place->descriptor, mode = request.numbers[1] & 0777;
    if (!(place->rights & (WRITE | CREATE | (request.operation == DO_MKDIR ? ANCESTOR : 0)))) return REFUSED;
    switch (request.operation) {
    case DO_MKDIR:
        return SYS(mkdirat, folder, place->name, mode);
    case DO_SYMLINK:
        return place->rights & SYMLINK ? SYS(symlinkat, request.names[1], folder, place->name) : REFUSED;
    case DO_LISTEN:
        return place->rights & LISTEN ? give(socket_at(place, 1)) : REFUSED;
    default:
        return give(SYS(openat, folder, place->name, (request.numbers[0] & OPEN_FLAGS) | O_CREAT | O_EXCL, mode));
    }
}

static long created(const struct place *place, long result)
{
    if (!result && place->rights & CREATE) own(place->path);
    return result;
}

/* Links, and folders that may hold some, must not get to where files are writable. */
static long move(const struct place *from, const struct place *to)
{
    int folder = S_ISDIR(from->status.st_mode);
    if (!(from->rights & DELETE) || !(from->rights & WRITE) || S_ISLNK(from->status.st_mode)) return REFUSED;
    /* The process could exchange a file of a share between the check and the rename. */
    if (from->rights & LINKED && !(from->rights & LISTEN)) return REFUSED;
    if (!(to->rights & (folder ? PUBLISH : WRITE | CREATE))) return REFUSED;
    if (!folder && from->status.st_nlink > 1) return REFUSED;
    int replaces = to->rights & WRITE && to->rights & DELETE;
    if (!replaces && to->status.st_mode) return -EEXIST;
    long result = SYS(renameat2, from->descriptor, from->name, to->descriptor, to->name,
                      replaces ? 0 : RENAME_NOREPLACE);
    /* NFS has no such flag. */
    if (result == -EINVAL) result = SYS(renameat, from->descriptor, from->name, to->descriptor, to->name);
    if (!result && folder) {
        own(to->path);
        published(to->path);
    }
    return result;
}

static long perform(const struct place *place, const struct place *to, int text)
{
    switch (request.operation) {
    case DO_OPEN:
        return open_file(place, request.numbers[0] & OPEN_FLAGS);
    case DO_CONNECT:
        if (place->rights & CONNECT) return give(socket_at(place, 0));
        return is_stale(place) ? -ECONNREFUSED : REFUSED;
    case DO_CHMOD ... DO_REMOVE_ATTRIBUTE:
        return change_file(place);
    case DO_CREATE ... DO_LISTEN:
        return created(place, create(place));
    case DO_UNLINK: {
        if (!(place->rights & DELETE) && !is_stale(place)) return REFUSED;
        int owned = place->rights & OWNED && place->rights & CREATE;
        if (owned) disown(place->path);
        long result = SYS(unlinkat, place->descriptor, place->name, request.numbers[0] & AT_REMOVEDIR);
        if (result && owned) own(place->path);
        return result;
    }
    case DO_DESCRIBE:
        return place->rights & DESCRIBE ? give(start_describer(place->path, text)) : REFUSED;
    case DO_LINK:
        if (!(place->rights & READ) || !S_ISREG(place->status.st_mode)) return REFUSED;
        if (!(to->rights & (OWNED | CREATE)) || to->rights & LINKED) return REFUSED;
        return created(to, SYS(linkat, place->descriptor, place->name, to->descriptor, to->name, 0));
    default:
        return move(place, to);
    }
}

static long parent_of(int child)
{
    static char text[256];
    put_text(put_number(put_text(text, "/proc/"), child), "/stat");
    int file = SYS(open, text, O_RDONLY);
    long at = SYS(read, file, text, sizeof text / 2);
    SYS(close, file);
    /* "PID (NAME) STATE PARENT"; the name may have any character. */
    while (--at > 0) {
        if (text[at] == ')') return decimal(text + at + 4);
    }
    return -ESRCH;
}

static long signal_descendant(int target, int thread, int signal)
{
    long ancestor = target;
    for (int i = 0; i < MAX_GENERATIONS && ancestor > 1; i++) {
        ancestor = parent_of(ancestor);
        if (ancestor < 0) return ancestor;
        if (ancestor == process) return thread ? SYS(tgkill, target, thread, signal) : SYS(kill, target, signal);
    }
    return REFUSED;
}

static long serve(const int files[2])
{
    places[0].path[0] = places[1].path[0] = 0;
    request.names[0][NAME_MAX] = request.names[1][NAME_MAX] = 0;
    if (request.operation < 0 || request.operation > DO_SIGNAL) return -EINVAL;
    if (request.operation == DO_SIGNAL) {
        return signal_descendant(request.numbers[0], request.numbers[1], request.numbers[2]);
    }
    int count = request.operation >= DO_LINK ? 2 : 1;
    for (int i = 0; i < count; i++) {
        if (!locate(&places[i], files[i], request.operation >= DO_CREATE ? request.names[i] : 0)) return REFUSED;
    }
    long result = REFUSED;
    /* A connection also makes a grant last that the process does not need yet. */
    for (int granted = request.operation == DO_CONNECT; granted < 2 && result == REFUSED; granted++) {
        for (int i = 0; i < count; i++) places[i].rights = rights_at(places[i].path, granted);
        result = perform(&places[0], &places[1], files[1]);
    }
    return result;
}

/* What the clients of the process's other sockets send is no request. */
static int listens_for_control(int listener)
{
    static struct sockaddr_un address;
    socklen_t bytes = sizeof address - 1;
    if (SYS(getsockname, listener, &address, &bytes)) return 0;
    return address.sun_family == AF_UNIX && bytes > sizeof(sa_family_t) && is_control(address.sun_path);
}

static long dispatch(const int files[2], long value_bytes)
{
    static int begun;
    if (request.operation == DO_ACCEPT) {
        return !begun || listens_for_control(files[0]) ? give(accept_client(files[0], value)) : -EINVAL;
    }
    if (request.operation == DO_TRANSLATE) return start_translator(files[0]);
    if (request.operation == DO_RENOUNCE) {
        published(next_text(value));
        return 0;
    }
    if (begun) return serve(files);
    if (request.operation == DO_DESCRIBE_HELPER) return describe_helper(value, value_bytes);
    begun = 1;
    return read_rules();
}

static void log_refusal(const char *log)
{
    static char line[3 * PATH_BYTES];
    char *end = put_text(put_text(put_number(line, process), " "), OPERATIONS[request.operation]);
    for (int i = 0; i < 2 && places[i].path[0]; i++) end = put_text(put_text(end, " "), places[i].path);
    *end++ = '\n';
    int file = SYS(open, log, O_WRONLY | O_CREAT | O_APPEND, 0600);
    SYS(write, file, line, end - line);
    SYS(close, file);
}

__attribute__((used)) static void run(const char **stack)
{
    const char **arguments = stack + 1;
    process = decimal(arguments[1]);
    SYS(prctl, PR_SET_NAME, arguments[0]);
    SYS(setsid, 0);
    SYS(chdir, "/");
    static const struct {
        void (*handler)(int);
        uint64_t flags, restorer, mask;
    } NO_ZOMBIES = {SIG_DFL, SA_NOCLDWAIT, 0, 0};
    SYS(rt_sigaction, SIGCHLD, &NO_ZOMBIES, 0, sizeof NO_ZOMBIES.mask);
    for (;;) {
        int files[2];
        struct iovec parts[] = {{&request, sizeof request}, {value, MAX_VALUE}};
        long value_bytes = receive_message(CHANNEL, parts, 2, files) - (long)sizeof request;
        if (value_bytes < 0) quit();
        result_file = -1;
        long result = dispatch(files, value_bytes);
        if (result == REFUSED) {
            log_refusal(arguments[2]);
            result = -EACCES;
        }
        SYS(close, files[0]);
        SYS(close, files[1]);
        send_message(CHANNEL, &(struct iovec){&result, sizeof result}, 1, result_file, -1);
        SYS(close, result_file);
    }
}

__asm__(".text; .globl _start; _start: mov %rsp, %rdi; call run");
