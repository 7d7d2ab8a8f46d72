/*
 * What a program expects of a file system, for a guest's shared folder and for the host:
 *
 *   shared-files calls           checks system calls in the current folder; prints what fails
 *   shared-files hold FILE       takes a flock lock and a lock on bytes 10 to 19, and keeps them
 *   shared-files try FILE        prints which of the two can be had
 *   shared-files wait FILE       waits for both
 *   shared-files count FILE N    adds 1 to the file's number N times, each under a lock
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

static int failures;

#define CHECK(condition) \
    ((condition) ? 0 : (failures++, printf("line %d, errno %d: %s\n", __LINE__, errno, #condition)))

static int range(int file, int command, short type, off_t start, off_t length) {
    struct flock lock = {.l_type = type, .l_start = start, .l_len = length};
    return fcntl(file, command, &lock);
}

static int create(const char *name, const char *text) {
    int file = open(name, O_RDWR | O_CREAT | O_TRUNC, 0666);
    CHECK(write(file, text, strlen(text)) == (ssize_t) strlen(text));
    return file;
}

static int holds(const char *name, const char *text) {
    char found[16] = "";
    int file = open(name, O_RDONLY);
    int same = read(file, found, sizeof found - 1) >= 0 && strcmp(found, text) == 0;
    close(file);
    return same;
}

static void mappings(void) {
    char byte;
    int file = create("mapped", "..");
    volatile char *map = mmap(0, 2, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    map[0] = 'M';
    CHECK(pread(file, &byte, 1, 0) == 1 && byte == 'M');
    CHECK(pwrite(file, "W", 1, 1) == 1 && map[1] == 'W');
    CHECK(holds("mapped", "MW"));
    munmap((void *) map, 2);
    close(file);
}

static void names(void) {
    struct stat status;
    struct timespec times[] = {{1, 123456789}, {2, 987654321}};
    int file = create("a", "a");
    close(create("b", "b"));
    CHECK(renameat2(AT_FDCWD, "a", AT_FDCWD, "b", RENAME_NOREPLACE) < 0 && errno == EEXIST);
    CHECK(renameat2(AT_FDCWD, "a", AT_FDCWD, "b", RENAME_EXCHANGE) == 0);
    CHECK(holds("a", "b") && holds("b", "a"));
    CHECK(renameat2(AT_FDCWD, "b", AT_FDCWD, "c", RENAME_NOREPLACE) == 0);
    CHECK(fallocate(file, 0, 0, 1 << 16) == 0 && fsync(file) == 0);
    CHECK(futimens(file, times) == 0 && stat("c", &status) == 0);
    CHECK(status.st_size == 1 << 16 && status.st_mtim.tv_nsec == 987654321);
    CHECK(unlink("c") == 0 && ftruncate(file, 3) == 0 && fchmod(file, 0600) == 0);
    CHECK(fstat(file, &status) == 0 && status.st_size == 3 && status.st_nlink == 0);
    close(file);

    char path[32];
    file = open(".", O_TMPFILE | O_RDWR, 0644);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    CHECK(write(file, "new", 3) == 3);
    CHECK(linkat(AT_FDCWD, path, AT_FDCWD, "named", AT_SYMLINK_FOLLOW) == 0);
    CHECK(holds("named", "new"));
    close(file);

    CHECK(mkdir("group", 0777) == 0 && chown("group", 0, 77) == 0 && chmod("group", 02777) == 0);
    CHECK(mkdir("group/sub", 0777) == 0 && stat("group/sub", &status) == 0);
    CHECK(status.st_gid == 77 && (status.st_mode & S_ISGID));
    CHECK(mkfifo("fifo", 0600) == 0 && stat("fifo", &status) == 0 && S_ISFIFO(status.st_mode));
}

static void identities(void) {
    struct stat status;
    char value[8];
    int first = create("first", "..");
    CHECK(link("first", "second") == 0);
    int second = open("second", O_RDWR);
    volatile char *map = mmap(0, 2, PROT_READ | PROT_WRITE, MAP_SHARED, first, 0);
    map[0] = 'M';
    CHECK(pwrite(second, "W", 1, 1) == 1 && fsync(second) == 0 && map[1] == 'W');
    CHECK(munmap((void *) map, 2) == 0 && unlink("first") == 0 && holds("second", "MW"));

    CHECK(setxattr("second", "user.a", "one", 3, 0) == 0 && chmod("second", 0) == 0);
    CHECK(fgetxattr(first, "user.a", value, sizeof value) == 3 && memcmp(value, "one", 3) == 0);
    CHECK(chown("second", 77, 77) == 0 && stat("second", &status) == 0 && status.st_uid == 77);
    CHECK(listxattr("second", value, sizeof value) == sizeof "user.a");
    close(first);
    close(second);

    int setid = create("setid", "");
    CHECK(fchmod(setid, 06777) == 0 && fchown(setid, 5, 5) == 0);
    CHECK(fstat(setid, &status) == 0 && (status.st_mode & 07777) == 0777);
    CHECK(fchmod(setid, 06777) == 0 && seteuid(6) == 0 && write(setid, "x", 1) == 1 && seteuid(0) == 0);
    CHECK(fstat(setid, &status) == 0 && (status.st_mode & 07777) == 0777);
    close(setid);

    umask(0);
    CHECK(mkdir("closed", 0777) == 0 && stat("closed", &status) == 0 && (status.st_mode & 0777) == 0777);
    CHECK(chmod("closed", 0) == 0 && mkfifo("closed/fifo", 0200) == 0);
    int fifo = open("closed/fifo", O_RDWR);
    CHECK(unlink("closed/fifo") == 0 && fstat(fifo, &status) == 0 && status.st_nlink == 0);
    CHECK(S_ISFIFO(status.st_mode) && rmdir("closed") == 0);
    close(fifo);
}

static void special(void) {
    struct statvfs mount;
    char byte = 1;
    CHECK(statvfs(".", &mount) == 0 && !(mount.f_flag & ST_NOSUID));
    CHECK(mknod("zero", S_IFCHR | 0666, makedev(1, 5)) == 0);
    int zero = open("zero", O_RDONLY);
    CHECK(read(zero, &byte, 1) == 1 && byte == 0 && close(zero) == 0);

    /* A file that is open for appending can be mapped. */
    close(create("log", "a"));
    int log = open("log", O_RDWR | O_APPEND);
    volatile char *map = mmap(0, 2, PROT_READ | PROT_WRITE, MAP_SHARED, log, 0);
    map[0] = 'M';
    CHECK(write(log, "W", 1) == 1 && map[1] == 'W' && holds("log", "MW"));
    munmap((void *) map, 2);

    unsigned capabilities[] = {0x02000001, 1, 0, 0, 0};
    CHECK(fsetxattr(log, "security.capability", capabilities, sizeof capabilities, 0) == 0);
    CHECK(write(log, "x", 1) == 1 && fgetxattr(log, "security.capability", 0, 0) < 0);
    close(log);
}

static int opens_as(int user, const char *name, int flags) {
    CHECK(setegid(user) == 0 && seteuid(user) == 0);
    int file = open(name, flags, 0666);
    CHECK(seteuid(0) == 0 && setegid(0) == 0);
    return file >= 0 && close(file) == 0;
}

static void acls(void) {
    /* user::rwx user:33:rwx user:34:--- group::--- mask::rwx other::r-x */
    unsigned acl[] = {2, 0x70001, -1, 0x70002, 33, 0x2, 34, 0x4, -1, 0x70010, -1, 0x50020, -1};
    struct stat status;
    umask(077);
    CHECK(chmod(".", 0755) == 0 && mkdir("acl", 0777) == 0 && !opens_as(33, "acl/new", O_CREAT));
    CHECK(setxattr("acl", "system.posix_acl_access", acl, sizeof acl, 0) == 0);
    CHECK(setxattr("acl", "system.posix_acl_default", acl, sizeof acl, 0) == 0);
    CHECK(opens_as(33, "acl/new", O_CREAT) && !opens_as(35, "acl/other", O_CREAT));
    CHECK(opens_as(35, "acl", O_RDONLY) && !opens_as(34, "acl", O_RDONLY));

    close(create("acl/file", ""));
    CHECK(stat("acl/file", &status) == 0 && (status.st_mode & 0777) == 0664);
    CHECK(opens_as(33, "acl/file", O_RDWR) && !opens_as(35, "acl/file", O_RDWR));
    CHECK(chmod("acl/file", 0640) == 0 && !opens_as(33, "acl/file", O_RDWR) && opens_as(33, "acl/file", O_RDONLY));
    CHECK(removexattr("acl/file", "system.posix_acl_access") == 0 && !opens_as(33, "acl/file", O_RDONLY));

    /* An owner who is not in the file's group loses the set-group-ID bit. */
    CHECK(chown("acl/new", 33, 77) == 0 && chmod("acl/new", 02770) == 0 && seteuid(33) == 0);
    CHECK(setxattr("acl/new", "system.posix_acl_access", acl, sizeof acl, 0) == 0 && seteuid(0) == 0);
    CHECK(stat("acl/new", &status) == 0 && (status.st_mode & 07777) == 0775);
}

static void ignore(int signal) {
    (void) signal;
}

static void locks(void) {
    int held[2], status;
    char byte;
    int file = create("locked", "");
    CHECK(pipe(held) == 0);
    pid_t holder = fork();
    if (holder == 0) {
        int own = open("locked", O_RDWR);
        if (flock(own, LOCK_EX) || range(own, F_SETLK, F_WRLCK, 10, 10)) _exit(1);
        if (write(held[1], "", 1) == 1) pause();
    }
    CHECK(read(held[0], &byte, 1) == 1);
    struct flock found = {.l_type = F_RDLCK};
    CHECK(fcntl(file, F_GETLK, &found) == 0 && found.l_type == F_WRLCK);
    CHECK(found.l_start == 10 && found.l_len == 10 && found.l_pid == holder);
    CHECK(range(file, F_SETLK, F_RDLCK, 19, 1) < 0 && errno == EAGAIN);
    CHECK(range(file, F_SETLK, F_WRLCK, 20, 1) == 0);

    /* A signal ends a wait, as for flock -w. It is repeated in case it comes too early. */
    struct sigaction action = {.sa_handler = ignore};
    sigaction(SIGALRM, &action, 0);
    ualarm(100000, 100000);
    CHECK(flock(file, LOCK_EX) < 0 && errno == EINTR);
    CHECK(range(file, F_SETLKW, F_WRLCK, 0, 0) < 0 && errno == EINTR);
    ualarm(0, 0);
    pid_t waiter = fork();
    if (waiter == 0) _exit(flock(open("locked", O_RDWR), LOCK_EX));
    usleep(100000);
    CHECK(kill(waiter, SIGKILL) == 0 && waitpid(waiter, &status, 0) > 0 && WIFSIGNALED(status));

    /* The holder's death ends its locks. */
    CHECK(kill(holder, SIGKILL) == 0);
    CHECK(flock(file, LOCK_EX) == 0 && range(file, F_SETLKW, F_WRLCK, 0, 0) == 0);

    /* Closing any descriptor ends POSIX locks; those of an open file end with that file. */
    close(open("locked", O_RDONLY));
    int other = open("locked", O_RDWR);
    CHECK(range(other, F_OFD_SETLK, F_WRLCK, 0, 0) == 0);
    CHECK(range(file, F_SETLK, F_WRLCK, 0, 0) < 0);
    close(other);
    CHECK(range(file, F_SETLKW, F_WRLCK, 0, 0) == 0);
    close(file);
}

static void count(int file, int times) {
    for (int i = 0; i < times; i++) {
        char text[16] = "";
        CHECK(flock(file, LOCK_EX) == 0 && pread(file, text, 8, 0) >= 0);
        snprintf(text, sizeof text, "%08d", atoi(text) + 1);
        CHECK(pwrite(file, text, 8, 0) == 8 && flock(file, LOCK_UN) == 0);
        usleep(2000);
    }
}

int main(int argc, char **argv) {
    setvbuf(stdout, 0, _IOLBF, 0);
    if (argc < 3) {
        mappings();
        names();
        identities();
        special();
        acls();
        locks();
        printf("%d failures\n", failures);
        return failures;
    }
    int file = open(argv[2], O_RDWR | O_CREAT, 0666);
    CHECK(file >= 0);
    if (strcmp(argv[1], "count") == 0) {
        count(file, atoi(argv[3]));
    } else if (strcmp(argv[1], "try") == 0) {
        printf("flock %s, ", flock(file, LOCK_EX | LOCK_NB) ? "busy" : "free");
        printf("fcntl %s\n", range(file, F_SETLK, F_WRLCK, 10, 10) ? "busy" : "free");
    } else {
        CHECK(flock(file, LOCK_EX) == 0 && range(file, F_SETLKW, F_WRLCK, 10, 10) == 0);
        puts("locked");
        if (strcmp(argv[1], "hold") == 0) pause();
    }
    return failures;
}
