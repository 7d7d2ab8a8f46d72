/*
 * Performs one file operation for each line of its input, and prints the result. A line is an
 * operation and two words. A path that begins with '/' is below the folder where the program
 * started, and any other below its working directory. It keeps one file open and mapped.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

static char text[4096];
static int kept = -1, scratch, pipes[2];
static char *mapped;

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

static int perform(const char *what, const char *path, const char *word) {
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
    while (scanf("%15s %63s %63s", what, words[0], words[1]) == 3) {
        for (int i = 0; i < 2; i++) sprintf(paths[i], "%s%s", words[i][0] == '/' ? top : "", words[i]);
        memset(text, 0, sizeof text);
        int result = perform(what, paths[0], paths[1]);
        printf("%d %s\n", result < 0 ? -errno : result, text);
        fflush(stdout);
    }
    return 0;
}
