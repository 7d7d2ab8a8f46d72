/*
 * Performs one file operation for each line of its input, and prints the result. A line is an
 * operation and two words. A path that begins with '/' is below the folder where the program
 * started, and any other below its working directory. It keeps one file open.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

static char text[4096];
static int kept = -1;

static int describe(int file) {
    struct stat status;
    if (file < 0 || fstat(file, &status) < 0) return -1;
    int at = sprintf(text, "%o %d %ld ", status.st_mode, (int) status.st_nlink, (long) status.st_size);
    if (fgetxattr(file, "user.a", text + at, 16) < 0 && errno != ENODATA) return -1;
    return pread(file, text + strlen(text), 2048, 0) < 0 ? -1 : 0;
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
    int file = open(path, O_WRONLY | O_CREAT | flags, 0644);
    return closing(file, file < 0 ? -1 : (int) write(file, word, strlen(word)));
}

static int perform(const char *what, const char *path, const char *word) {
    if (!strcmp(what, "cd")) return chdir(path);
    if (!strcmp(what, "mkdir")) return mkdir(path, 0755);
    if (!strcmp(what, "rmdir")) return rmdir(path);
    if (!strcmp(what, "list")) return list(path);
    if (!strcmp(what, "rename")) return rename(path, word);
    if (!strcmp(what, "link")) return link(path, word);
    if (!strcmp(what, "unlink")) return unlink(path);
    if (!strcmp(what, "write")) return put(path, O_TRUNC, word);
    if (!strcmp(what, "append")) return put(path, O_APPEND, word);
    if (!strcmp(what, "chmod")) return chmod(path, 0600 | atoi(word) % 64);
    if (!strcmp(what, "label")) return setxattr(path, "user.a", word, strlen(word), 0);
    if (!strcmp(what, "read-kept")) return kept < 0 ? 0 : describe(kept);
    if (!strcmp(what, "write-kept")) return kept < 0 ? 0 : (int) pwrite(kept, word, strlen(word), 0);
    int file = open(path, O_RDWR);
    if (!strcmp(what, "read") || file < 0) return closing(file, describe(file));
    closing(kept, 0);
    kept = file;
    return 0;
}

int main(void) {
    char top[1024], what[16], words[2][64], paths[2][2048];
    if (!getcwd(top, sizeof top)) return 1;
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
