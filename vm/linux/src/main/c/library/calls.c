/* Substitutes for functions of the C library. Each asks the broker if the kernel refuses. */
#include "library.h"
#include <dirent.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/time.h>
#include <sys/xattr.h>

/* How long a blocking connect waits for room in the listener's queue: 30 s. */
#define CONNECT_TRIES 3000
#define CONNECT_MICROS 10000

int broker = -1, has_rules;
static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;

static int is_refused(int result)
{
    return result < 0 && has_rules && (errno == EACCES || errno == EXDEV);
}

long ask(struct request *request, int one, int other, const void *value, size_t bytes)
{
    long result = -EACCES;
    int files[2] = {-1, -1};
    struct iovec parts[] = {{request, sizeof *request}, {(void *)value, bytes}};
    pthread_mutex_lock(&turn);
    if (send_message(broker, parts, 2, one, other) > 0) {
        receive_message(broker, &(struct iovec){&result, sizeof result}, 1, files);
    }
    pthread_mutex_unlock(&turn);
    SYS(close, one);
    SYS(close, other);
    long asked = request->operation;
    int opens = asked == DO_OPEN || asked == DO_CREATE || asked == DO_CONNECT || asked == DO_LISTEN || asked == DO_ACCEPT
                || asked == DO_DESCRIBE;
    if (result || !opens) return result;
    return files[0] < 0 ? -EMFILE : files[0];
}

/* Landlock does not govern O_PATH, and closing such a descriptor releases no lock. */
static long find(int folder, const char *path, int flags)
{
    return SYS(openat, folder, path, O_PATH | O_CLOEXEC | flags);
}

static long find_parent(int folder, const char *path, char *name)
{
    char parent[PATH_MAX] = ".";
    const char *slash = strrchr(path, '/'), *last = slash ? slash + 1 : path;
    if (strlen(path) >= PATH_MAX || strlen(last) > NAME_MAX) return -ENAMETOOLONG;
    put_text(name, last);
    if (slash) {
        put_text(parent, path);
        parent[last - path] = 0;
    }
    return find(folder, parent, O_DIRECTORY);
}

static long on_file(struct request *request, long file)
{
    return file < 0 ? file : ask(request, file, -1, 0, 0);
}

static long on_name(struct request *request, int folder, const char *path)
{
    return on_file(request, find_parent(folder, path, request->names[0]));
}

static int on_names(long operation, const char *from, const char *to)
{
    struct request request = {operation};
    long one = find_parent(AT_FDCWD, from, request.names[0]);
    if (one < 0) return outcome(one);
    long other = find_parent(AT_FDCWD, to, request.names[1]);
    if (other < 0) SYS(close, one);
    return outcome(other < 0 ? other : ask(&request, one, other, 0, 0));
}

static const char *handle(char *text, int file)
{
    put_number(put_text(text, "/proc/self/fd/"), file);
    return text;
}
#define HANDLE(file) handle((char[32]){0}, file)

static int do_openat(int folder, const char *path, int flags, int mode)
{
    long result = openat(folder, path, flags, mode);
    if (!is_refused(result) || (flags & O_TMPFILE) == O_TMPFILE) return result;
    struct request existing = {DO_OPEN, {flags}};
    int exclusive = flags & O_CREAT && flags & O_EXCL;
    result = exclusive ? -ENOENT : on_file(&existing, find(folder, path, flags & O_NOFOLLOW));
    if (result == -ENOENT && flags & O_CREAT) {
        result = on_name(&(struct request){DO_CREATE, {flags, mode}}, folder, path);
        if (result == -EEXIST && !exclusive) result = on_file(&existing, find(folder, path, flags & O_NOFOLLOW));
    }
    return outcome(result);
}

static int do_open(const char *path, int flags, int mode)
{
    return do_openat(AT_FDCWD, path, flags, mode);
}

static DIR *do_opendir(const char *path)
{
    int folder = do_open(path, O_RDONLY | O_DIRECTORY | O_NONBLOCK | O_CLOEXEC, 0);
    return folder < 0 ? 0 : fdopendir(folder);
}

static int do_mkdir(const char *path, int mode)
{
    int result = mkdir(path, mode);
    return is_refused(result) ? outcome(on_name(&(struct request){DO_MKDIR, {0, mode}}, AT_FDCWD, path)) : result;
}

static int deleted(int result, const char *path, int flags)
{
    return is_refused(result) ? outcome(on_name(&(struct request){DO_UNLINK, {flags}}, AT_FDCWD, path)) : result;
}

static int do_unlink(const char *path)
{
    return deleted(unlink(path), path, 0);
}

static int do_rmdir(const char *path)
{
    return deleted(rmdir(path), path, AT_REMOVEDIR);
}

static int do_remove(const char *path)
{
    int result = do_unlink(path);
    return result && errno == EISDIR ? do_rmdir(path) : result;
}

static int do_rename(const char *from, const char *to)
{
    int result = rename(from, to);
    return is_refused(result) ? on_names(DO_RENAME, from, to) : result;
}

static int do_link(const char *from, const char *to)
{
    int result = link(from, to);
    return is_refused(result) ? on_names(DO_LINK, from, to) : result;
}

static int do_symlink(const char *target, const char *path)
{
    int result = symlink(target, path);
    if (!is_refused(result) || strlen(target) > NAME_MAX) return result;
    struct request request = {DO_SYMLINK};
    put_text(request.names[1], target);
    return outcome(on_name(&request, AT_FDCWD, path));
}

static int changed(int result, const char *path, long operation, long number)
{
    if (!is_refused(result)) return result;
    return outcome(on_file(&(struct request){operation, {number}}, find(AT_FDCWD, path, 0)));
}

static int do_truncate(const char *path, long bytes)
{
    return changed(truncate(path, bytes), path, DO_TRUNCATE, bytes);
}

static int do_chmod(const char *path, int mode)
{
    return changed(chmod(path, mode), path, DO_CHMOD, mode);
}

static int do_fchmod(int file, int mode)
{
    return changed(fchmod(file, mode), HANDLE(file), DO_CHMOD, mode);
}

/* HotSpot gives its socket for jcmd the owner that it has already. */
static int do_chown(const char *path, uid_t user, gid_t group)
{
    int result = chown(path, user, group);
    struct stat status = {0};
    return is_refused(result) && !SYS(stat, path, &status) && status.st_uid == user ? 0 : result;
}

static int set_times(long file, const struct timespec *t)
{
    static const struct timespec NOW[] = {{0, UTIME_NOW}, {0, UTIME_NOW}};
    if (!t) t = NOW;
    return outcome(on_file(&(struct request){DO_TIMES, {t[0].tv_sec, t[0].tv_nsec, t[1].tv_sec, t[1].tv_nsec}}, file));
}

static int do_utimensat(int folder, const char *path, const struct timespec *times, int flags)
{
    int result = utimensat(folder, path, times, flags);
    if (!is_refused(result)) return result;
    return set_times(find(folder, path, flags & AT_SYMLINK_NOFOLLOW ? O_NOFOLLOW : 0), times);
}

static int do_futimens(int file, const struct timespec *times)
{
    int result = futimens(file, times);
    return is_refused(result) ? set_times(find(AT_FDCWD, HANDLE(file), 0), times) : result;
}

static int do_utimes(const char *path, const struct timeval *t)
{
    if (!t) return do_utimensat(AT_FDCWD, path, 0, 0);
    struct timespec times[] = {{t[0].tv_sec, t[0].tv_usec * 1000}, {t[1].tv_sec, t[1].tv_usec * 1000}};
    return do_utimensat(AT_FDCWD, path, times, 0);
}

static int attribute(int result, struct request *request, const char *path, const char *name, const void *value)
{
    if (!is_refused(result) || strlen(name) > NAME_MAX) return result;
    put_text(request->names[1], name);
    long file = find(AT_FDCWD, path, 0);
    return outcome(file < 0 ? file : ask(request, file, -1, value, request->numbers[0]));
}

static int do_setxattr(const char *path, const char *name, const void *value, size_t bytes, int flags)
{
    struct request request = {DO_SET_ATTRIBUTE, {bytes, flags}};
    return attribute(setxattr(path, name, value, bytes, flags), &request, path, name, value);
}

static int do_fsetxattr(int file, const char *name, const void *value, size_t bytes, int flags)
{
    return do_setxattr(HANDLE(file), name, value, bytes, flags);
}

static int do_removexattr(const char *path, const char *name)
{
    return attribute(removexattr(path, name), &(struct request){DO_REMOVE_ATTRIBUTE}, path, name, 0);
}

/* In place of a new Unix socket, returns a useless one that bind or connect replaces. */
static int do_socket(int family, int type, int protocol)
{
    int pair[2], result = socket(family, type, protocol);
    if (!is_refused(result) || family != AF_UNIX || socketpair(family, type, protocol, pair)) return result;
    close(pair[1]);
    return pair[0];
}

static int get_path(const struct sockaddr_un *address, socklen_t bytes, char path[sizeof *address])
{
    if (!has_rules || bytes <= sizeof(sa_family_t) || address->sun_family != AF_UNIX) return 0;
    for (size_t i = 0; i < bytes - sizeof(sa_family_t) && i < sizeof address->sun_path; i++) {
        path[i] = address->sun_path[i];
    }
    return 1;
}

static int replace_socket(int placeholder, long file)
{
    if (file < 0) return outcome(file);
    SYS(fcntl, file, F_SETFL, SYS(fcntl, placeholder, F_GETFL));
    long result = SYS(dup3, file, placeholder, O_CLOEXEC);
    SYS(close, file);
    return outcome(result < 0 ? result : 0);
}

static int do_bind(int file, const struct sockaddr_un *address, socklen_t bytes)
{
    char path[sizeof *address] = "";
    if (!get_path(address, bytes, path)) return bind(file, address, bytes);
    return replace_socket(file, on_name(&(struct request){DO_LISTEN}, AT_FDCWD, path));
}

static int do_connect(int file, const struct sockaddr_un *address, socklen_t bytes)
{
    char path[sizeof *address] = "";
    if (!get_path(address, bytes, path)) return connect(file, address, bytes);
    for (int tries = SYS(fcntl, file, F_GETFL) & O_NONBLOCK ? 1 : CONNECT_TRIES;; usleep(CONNECT_MICROS)) {
        long result = on_file(&(struct request){DO_CONNECT}, find(AT_FDCWD, path, 0));
        if (result != -EAGAIN || !--tries) return replace_socket(file, result);
    }
}

static struct {
    long thread, bytes;
    const char *signs;
} control;

/* The broker accepts the connections that the calling thread waits for. */
EXPORT int queztl_accept_by_broker(const char *signs, long bytes)
{
    control.signs = signs;
    control.bytes = bytes;
    control.thread = SYS(gettid, 0);
    return 0;
}

static int do_accept(int listener, struct sockaddr *address, socklen_t *bytes)
{
    if (control.thread != SYS(gettid, 0)) return accept(listener, address, bytes);
    if (poll(&(struct pollfd){listener, POLLIN}, 1, -1) < 0) return -1;
    long file = ask(&(struct request){DO_ACCEPT}, SYS(fcntl, listener, F_DUPFD_CLOEXEC, 0), -1, control.signs, control.bytes);
    /* A VM whose broker was killed can still be stopped. */
    if (file < 0) return accept(listener, address, bytes);
    getpeername(file, address, bytes);
    return file;
}

static int signalled(long result, int process, int thread, int signal)
{
    if (result == -EPERM && has_rules) {
        result = ask(&(struct request){DO_SIGNAL, {process, thread, signal}}, -1, -1, 0, 0);
    }
    return outcome(result == -EACCES ? -EPERM : result);
}

static int do_kill(int process, int signal)
{
    return signalled(SYS(kill, process, signal), process, 0, signal);
}

static int do_tgkill(int process, int thread, int signal)
{
    return signalled(SYS(tgkill, process, thread, signal), process, thread, signal);
}

#define FOR(name) {#name, do_##name}
static const struct {
    const char *name;
    void *function;
} SUBSTITUTES[] = {
    FOR(open),     {"open64", do_open}, FOR(openat),      {"openat64", do_openat}, FOR(opendir),
    FOR(mkdir),    FOR(unlink),         FOR(rmdir),       FOR(remove),             FOR(rename),
    FOR(link),     FOR(symlink),        FOR(truncate),    FOR(chmod),              FOR(fchmod),
    FOR(chown),    FOR(utimensat),      FOR(futimens),    FOR(utimes),             FOR(setxattr),
    FOR(fsetxattr), FOR(removexattr),   FOR(socket),      FOR(bind),               FOR(connect),
    FOR(kill),     FOR(tgkill),         {"__open_2", do_open}, {"__open64_2", do_open}, FOR(accept),
};

void *substitute(const char *name)
{
    for (size_t i = 0; i < sizeof SUBSTITUTES / sizeof *SUBSTITUTES; i++) {
        if (!strcmp(name, SUBSTITUTES[i].name)) return SUBSTITUTES[i].function;
    }
    return 0;
}

EXPORT int queztl_describe(const char *path, int text)
{
    struct request request = {DO_DESCRIBE};
    long folder = find_parent(AT_FDCWD, path, request.names[0]);
    return outcome(folder < 0 ? folder : ask(&request, folder, SYS(fcntl, text, F_DUPFD_CLOEXEC, 0), 0, 0));
}

EXPORT void *queztl_substitute(const char *name)
{
    return substitute(name);
}
