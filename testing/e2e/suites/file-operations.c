/*
 * Performs one file operation for each line of its input, and prints the result. A line is an
 * operation and two words. A path that begins with '/' is below the folder where the program
 * started, and any other below its working directory. It keeps one file open and mapped for
 * reading, one mapped for writing, and one that it may have locked.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

static char text[1 << 14];
static int kept = -1, scratch, pipes[2];
static char *mapped;

/* Not a whole number of pages. A counter comes first. */
#define SHARED_BYTES 10000
static int shared_file = -1, locked_file = -1;
static unsigned char *shared;

static int describe(int file) {
    struct stat status;
    if (file < 0 || fstat(file, &status) < 0) return -1;
    int at = sprintf(text, "%o %d %ld ", status.st_mode, (int) status.st_nlink, (long) status.st_size);
    if (fgetxattr(file, "user.a", text + at, 16) < 0 && errno != ENODATA) return -1;
    return pread(file, text + strlen(text), 2048, 0) < 0 ? -1 : 0;
}

/* Without an open, so that only the guest's cache may answer. */
static int describe_name(const char *path) {
    struct stat status;
    if (stat(path, &status) < 0) return -1;
    return sprintf(text, "%o %d %ld", status.st_mode, (int) status.st_nlink, (long) status.st_size);
}

/* During a rename, Linux cannot follow a directory that another machine has moved to a new parent
 * (docs/reference/shares.md). Any other lookup does. */
static int move(const char *from, const char *to) {
    struct stat source = {0}, target = {0};
    if (rename(from, to) == 0) return 0;
    if (errno != ESTALE) return -1;
    stat(from, &source);
    stat(to, &target);
    errno = ESTALE;
    return S_ISDIR(source.st_mode) || S_ISDIR(target.st_mode) ? rename(from, to) : -1;
}

static int list(const char *path) {
    struct dirent **names;
    int count = scandir(path, &names, 0, alphasort);
    for (int i = 0; i < count; i++) strcat(strcat(text, names[i]->d_name), " ");
    return count < 0 ? -1 : 0;
}

static int closing(int file, int result) {
    int error = errno;
    if (file >= 0) close(file);
    errno = error;
    return result;
}

static int put(const char *path, int flags, const char *word) {
    int file = open(path, O_WRONLY | O_CREAT | flags, 0666);
    return closing(file, file < 0 ? -1 : (int) write(file, word, strlen(word)));
}

/* None of these ways makes Linux ask for the file's attributes, as read does. */
static int read_kept(const char *how) {
    off_t from = 0, to = 0;
    long bytes;
    if (kept < 0) return 0;
    if (!strcmp(how, "copy")) {
        bytes = copy_file_range(kept, &from, scratch, &to, 256, 0);
        return bytes <= 0 ? bytes : pread(scratch, text, bytes, 0);
    }
    if (!strcmp(how, "sendfile")) bytes = sendfile(pipes[1], kept, &from, 256);
    else if (!strcmp(how, "splice")) bytes = splice(kept, &from, pipes[1], 0, 256, 0);
    else bytes = write(pipes[1], mapped, 256); /* EFAULT instead of SIGBUS for an empty file */
    return bytes <= 0 ? bytes : read(pipes[0], text, bytes);
}

/* The number chooses the permissions, and whether the list has a user or is only a mode. */
static int set_acl(const char *path, const char *name, unsigned n) {
    unsigned group = 4 | n % 8 << 16, other = 32 | n / 8 % 8 << 16;
    unsigned minimal[] = {2, 0x70001, -1, group, -1, other, -1};
    unsigned extended[] = {2, 0x70001, -1, 0x60002, n, group, -1, 16 | n / 64 % 8 << 16, -1, other, -1};
    if (n % 7 == 0) return removexattr(path, name);
    return n % 7 == 1 ? setxattr(path, name, minimal, sizeof minimal, 0) : setxattr(path, name, extended, sizeof extended, 0);
}

static int describe_acls(const char *path) {
    struct stat status;
    if (stat(path, &status) < 0) return -1;
    int at = sprintf(text, "%o", status.st_mode);
    for (int i = 0; i < 2; i++) {
        unsigned acl[16];
        long bytes = getxattr(path, i ? "system.posix_acl_default" : "system.posix_acl_access", acl, sizeof acl);
        if (bytes < 0 && errno != ENODATA) return -1;
        at += sprintf(text + at, ";");
        for (int word = 0; word < bytes / 4; word++) at += sprintf(text + at, " %x", acl[word]);
    }
    return 0;
}

/* A large number makes the mapping writable only afterwards. */
static int map_shared(const char *path, int n) {
    if (shared) munmap(shared, SHARED_BYTES);
    closing(shared_file, 0);
    shared_file = open(path, O_RDWR | O_CREAT, 0666);
    if (shared_file < 0 || fallocate(shared_file, 0, 0, SHARED_BYTES) < 0) return -1;
    shared = mmap(0, SHARED_BYTES, n < 5000 ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED, shared_file, 0);
    if (shared == MAP_FAILED) return -1;
    (void) *(volatile unsigned char *) shared;
    return n < 5000 ? 0 : mprotect(shared, SHARED_BYTES, PROT_READ | PROT_WRITE);
}

/* Changes every third byte of a range, so that three processes need no lock. */
static int store(int offset, int n, int by_mapping) {
    unsigned char byte = n % 4;
    for (int at = offset; at < SHARED_BYTES && at <= offset + n % 40; at += 3) {
        if (by_mapping) shared[at] = byte;
        else if (pwrite(shared_file, &byte, 1, at) < 0) return -1;
    }
    return 0;
}

static int sum(void) {
    unsigned hash = 0;
    for (int at = 0; at < SHARED_BYTES; at++) hash = hash * 31 + shared[at];
    return sprintf(text, "%x", hash);
}

/* Adds to the counter under a lock: of flock, or for an odd n of fcntl. It ends by an unlock or a close. */
static int add(const char *path, int n, int times) {
    int count = 0;
    while (times--) {
        int file = open(path, O_RDWR | O_CREAT, 0666), by_range = file >= 0 && n % 2;
        if (file < 0) file = open(path, O_RDONLY);
        if (by_range ? lockf(file, F_LOCK, 0) : flock(file, LOCK_EX)) return closing(file, -1);
        count = ++*(volatile int *) shared;
        if (n / 2 % 2 && (by_range ? lockf(file, F_ULOCK, 0) : flock(file, LOCK_UN))) return closing(file, -1);
        if (n / 2 % 2 && count % 2) usleep(1000);
        close(file);
    }
    return count;
}

static int try_lock(const char *path, int n) {
    if (locked_file < 0 || n % 4 == 3) {
        closing(locked_file, 0);
        locked_file = open(path, O_RDONLY);
    }
    return flock(locked_file, (n % 3 == 0 ? LOCK_EX : n % 3 == 1 ? LOCK_SH : LOCK_UN) | LOCK_NB);
}

/* Appends lines of one letter, with one call each. The number chooses the way, the pieces and the length. */
static int append_lines(const char *path, int n) {
    static char line[2000000];
    struct iovec pieces[300];
    int way = n / 2 % 4, count = n % 7 ? 1 + n % 3 : 300, large = n % 5 == 0, length = large ? n * 200 : n;
    int file = open(path, (n % 2 ? O_WRONLY : O_RDWR) | O_CREAT | (way < 2 ? O_APPEND : 0), 0666);
    if (way == 2 && fcntl(file, F_SETFL, O_APPEND) < 0) return closing(file, -1);
    memset(line, 'a' + length % 26, length);
    line[length++] = '\n';
    for (long i = 0; i < count; i++) {
        pieces[i] = (struct iovec) {line + i * length / count, (i + 1) * length / count - i * length / count};
    }
    for (int i = 0; i < (large ? 3 : 100); i++) {
        if (pwritev2(file, pieces, count, -1, way == 3 ? RWF_APPEND : 0) != length) return closing(file, -1);
        usleep(100);
    }
    return closing(file, 0);
}

static int count_whole_lines(const char *path) {
    static char line[1 << 21];
    int count = 0;
    FILE *file = fopen(path, "r");
    if (!file) return -1;
    while (fgets(line, sizeof line, file)) {
        size_t n = strlen(line) - 1;
        count += strspn(line, (char[]) {'a' + n % 26, 0}) == n;
    }
    fclose(file);
    return count;
}

/* Overwrites the first byte of the kept file many times. */
static int overwrite_often(void) {
    for (int i = 0; i < 200; i++) {
        if (pwrite(kept, "-", 1, 0) < 0) return -1;
    }
    return 0;
}

/* Overwrites another byte once, after a time that the number chooses. */
static int overwrite_late(const char *path, int n) {
    int file = open(path, O_WRONLY);
    usleep(n);
    return closing(file, (int) pwrite(file, "+", 1, 1));
}

static int set_capability(const char *path, unsigned n) {
    unsigned capabilities[] = {0x02000001, n, 0, 0, 0};
    return lsetxattr(path, "security.capability", capabilities, sizeof capabilities, 0);
}

static int describe_owner(const char *path) {
    struct stat status;
    unsigned capabilities[6] = {0};
    if (lstat(path, &status) < 0) return -1;
    lgetxattr(path, "security.capability", capabilities, sizeof capabilities);
    return sprintf(text, "%o %d:%d %x", status.st_mode, status.st_uid, status.st_gid, capabilities[1]);
}

/* Adds a file, and all that is below it, to the text. */
static int describe_tree(const char *path, const char *name, int with_owners) {
    static unsigned char data[1 << 16];
    struct stat status;
    struct dirent **names;
    unsigned hash = 0, capabilities[6] = {0};
    if (lstat(path, &status) < 0) return -1;
    int file = S_ISREG(status.st_mode) ? open(path, O_RDONLY) : -1;
    long bytes = closing(file, file >= 0 ? read(file, data, sizeof data) : readlink(path, (char *) data, sizeof data));
    for (long i = 0; i < bytes; i++) hash = hash * 31 + data[i];
    lgetxattr(path, "security.capability", capabilities, sizeof capabilities);
    snprintf(text + strlen(text), sizeof text - strlen(text), "%s %o %d:%d %x %ld %x; ", name, *name ? status.st_mode : 0,
             with_owners * status.st_uid, with_owners * status.st_gid, capabilities[1], bytes, hash);
    for (int i = 0, count = S_ISDIR(status.st_mode) ? scandir(path, &names, 0, alphasort) : 0; i < count; i++) {
        char below[4096];
        sprintf(below, "%s/%s", path, names[i]->d_name);
        if (names[i]->d_name[0] != '.' && describe_tree(below, names[i]->d_name, with_owners) < 0) return -1;
    }
    return 0;
}

/* Writes until that fails. */
static int fill(const char *path) {
    static char data[1 << 18];
    int file = open(path, O_WRONLY | O_CREAT, 0666);
    while (write(file, data, sizeof data) > 0) {}
    return closing(file, -1);
}

static int perform(const char *what, const char *path, const char *word) {
    if (!strcmp(what, "exit")) _exit(0);
    if (!strcmp(what, "tree")) return describe_tree(path, "", !strcmp(word, "owners"));
    if (!strcmp(what, "fill")) return fill(path);
    if (!strcmp(what, "map")) return map_shared(path, atoi(word));
    if (!strcmp(what, "store")) return store(atoi(path), atoi(word), 1);
    if (!strcmp(what, "store-by-write")) return store(atoi(path), atoi(word), 0);
    if (!strcmp(what, "msync")) return msync(shared, SHARED_BYTES, MS_SYNC);
    if (!strcmp(what, "sum")) return sum();
    if (!strcmp(what, "add")) return add(path, atoi(word), 1);
    if (!strcmp(what, "add-often")) return add(path, atoi(word), 10) < 0 ? -1 : 0;
    if (!strcmp(what, "try-lock")) return try_lock(path, atoi(word));
    if (!strcmp(what, "append-lines")) return append_lines(path, atoi(word));
    if (!strcmp(what, "overwrite-often")) return overwrite_often();
    if (!strcmp(what, "overwrite-late")) return overwrite_late(path, atoi(word));
    if (!strcmp(what, "count-lines")) return count_whole_lines(path);
    if (!strcmp(what, "symlink")) return symlink(atoi(word) % 2 ? "one" : "other", path);
    if (!strcmp(what, "exchange")) return renameat2(AT_FDCWD, path, AT_FDCWD, word, RENAME_EXCHANGE);
    if (!strcmp(what, "chown")) return lchown(path, atoi(word) % 3, atoi(word) / 3 % 3);
    if (!strcmp(what, "set-id")) return chmod(path, 0755 | atoi(word) % 4 << 10);
    if (!strcmp(what, "set-capability")) return set_capability(path, atoi(word));
    if (!strcmp(what, "owner")) return describe_owner(path);
    if (!strcmp(what, "cd")) return chdir(path);
    if (!strcmp(what, "mkdir")) return mkdir(path, 0777);
    if (!strcmp(what, "rmdir")) return rmdir(path);
    if (!strcmp(what, "stat")) return describe_name(path);
    if (!strcmp(what, "list")) return list(path);
    if (!strcmp(what, "rename")) return move(path, word);
    if (!strcmp(what, "link")) return link(path, word);
    if (!strcmp(what, "unlink")) return unlink(path);
    if (!strcmp(what, "write")) return put(path, O_TRUNC, word);
    if (!strcmp(what, "append")) return put(path, O_APPEND, word);
    if (!strcmp(what, "chmod")) return chmod(path, 0600 | atoi(word) % 64);
    if (!strcmp(what, "label")) return setxattr(path, "user.a", word, strlen(word), 0);
    if (!strcmp(what, "umask")) return umask(atoi(word) % 64);
    if (!strcmp(what, "set-acl")) return set_acl(path, "system.posix_acl_access", atoi(word));
    if (!strcmp(what, "set-default")) return set_acl(path, "system.posix_acl_default", atoi(word));
    if (!strcmp(what, "acls")) return describe_acls(path);
    if (!strcmp(what, "pages")) return read_kept(path);
    if (!strcmp(what, "read-kept")) return kept < 0 ? 0 : describe(kept);
    if (!strcmp(what, "write-kept")) return kept < 0 ? 0 : (int) pwrite(kept, word, strlen(word), 0);
    int file = open(path, O_RDWR);
    if (!strcmp(what, "read") || file < 0) return closing(file, describe(file));
    closing(kept, 0);
    if (mapped) munmap(mapped, 256);
    kept = file;
    mapped = mmap(0, 256, PROT_READ, MAP_SHARED, kept, 0);
    return mapped == MAP_FAILED ? -1 : 0;
}

int main(void) {
    char top[1024], what[16], words[2][64], paths[2][2048];
    scratch = open(".", O_TMPFILE | O_RDWR, 0600);
    if (!getcwd(top, sizeof top) || scratch < 0 || pipe(pipes)) return 1;
    umask(0);
    signal(SIGTERM, _exit); /* Process 1 would ignore it. */
    while (scanf("%15s %63s %63s", what, words[0], words[1]) == 3) {
        for (int i = 0; i < 2; i++) sprintf(paths[i], "%s%s", words[i][0] == '/' ? top : "", words[i]);
        memset(text, 0, sizeof text);
        int result = perform(what, paths[0], paths[1]);
        printf("%d %s\n", result < 0 ? -errno : result, text);
        fflush(stdout);
    }
    return 0;
}
