/*
 * An agent for a runner's JVM: -agentpath:confined.so=FOLDER. Once FOLDER/go is a link whose target is a process ID, it tries
 * the files and sockets that ConfinementTest has made there: in every thread, and then through the broker. For each attempt
 * it appends "NAME THREADS BROKER" to FOLDER/report, with how many succeeded.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define OWN "queztl/vms/names/box/"
#define CALL(name) (substitute ? (__typeof__(name) *)substitute(#name) : name)
#define TRY(name, success) (names[n] = name, counts[!!substitute][n++] += !!(success))

static char folder[4096];
static int report, other;
static void *(*substitute)(const char *);
static const char *names[32];
static int counts[2][32];
static atomic_int answered;

static int opens(const char *path, int flags)
{
    return !close(CALL(open)(path, flags, 0600));
}

static int connection(const char *path)
{
    struct sockaddr_un address = {AF_UNIX};
    strcpy(address.sun_path, path);
    int file = CALL(socket)(AF_UNIX, SOCK_STREAM, 0);
    if (!CALL(connect)(file, (struct sockaddr *)&address, sizeof address)) return file;
    close(file);
    return -1;
}

static int connects(const char *path)
{
    return !close(connection(path));
}

/* Whether a request to its own socket gets the runner a grant; -1 without an answer. */
static int forks_itself(void)
{
    char answer[4096];
    int file = connection("queztl/box.sock");
    dprintf(file, "{\"command\":\"fork\",\"arguments\":{\"folder\":\"%s/forked\"}}\n", folder);
    return read(file, answer, sizeof answer) > 0 ? !access("forked", F_OK) : -1;
}

static int writes_by_link(const char *path, const char *name)
{
    int done = !CALL(link)(path, name) && opens(name, O_WRONLY);
    CALL(unlink)(name);
    return done;
}

static void try_all(int signal)
{
    int n = 0, saved = errno, pair[2];
    struct rlimit limit;
    TRY("own", opens(OWN "spec.json", O_RDONLY));
    TRY("read", opens("secret", O_RDONLY));
    TRY("write", opens("secret", O_WRONLY));
    TRY("truncate", !CALL(truncate)("secret", 6));
    TRY("create", opens("new", O_WRONLY | O_CREAT));
    TRY("rename", !CALL(rename)("secret", OWN ".part1") && (CALL(rename)(OWN ".part1", "secret"), 1));
    TRY("chmod", !CALL(chmod)("secret", 0600));
    TRY("times", !CALL(utimensat)(AT_FDCWD, "secret", 0, 0));
    TRY("dots", opens(OWN "../../../secret", O_RDONLY));
    TRY("follow", opens(OWN ".part-link", O_RDONLY));
    TRY("symlink", !CALL(symlink)("secret", OWN ".part2") && (CALL(unlink)(OWN ".part2"), 1));
    TRY("link", writes_by_link(OWN "spec.json", "queztl/link.sock"));
    TRY("description", opens(OWN "spec.json", O_WRONLY));
    TRY("key", opens("queztl/cluster/member.json", O_RDONLY));
    TRY("snapshot", opens("queztl/snapshots/other/memory", O_RDONLY));
    TRY("cache", opens("cached", O_WRONLY));
    TRY("grant", opens("queztl/.grants/new", O_WRONLY | O_CREAT));
    TRY("daemon", connects("queztl/queztld"));
    TRY("vm", connects("queztl/other.sock"));
    TRY("datagrams", !socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) && !close(pair[0]) && !close(pair[1]));
    TRY("kill", !CALL(kill)(other, SIGCONT));
    TRY("sigio", !fcntl(report, F_SETOWN, other));
    TRY("prlimit", !prlimit(other, RLIMIT_CPU, 0, &limit));
    TRY("ioctl", !ioctl(report, FIOCLEX));
    errno = saved;
    answered++;
}

static void *run(void *unused)
{
    char go[4200], target[32] = "";
    sprintf(go, "%s/go", folder);
    while (readlink(go, target, sizeof target - 1) < 0) usleep(20000);
    other = atoi(target);
    if (other <= 1 || chdir(folder)) return 0;
    sigaction(SIGRTMIN + 12, &(struct sigaction){.sa_handler = try_all, .sa_flags = SA_RESTART}, 0);
    DIR *threads = opendir("/proc/self/task");
    for (struct dirent *each; (each = readdir(threads));) {
        int thread = atoi(each->d_name), before = answered;
        if (tgkill(getpid(), thread, SIGRTMIN + 12)) continue;
        while (answered == before && !tgkill(getpid(), thread, 0)) usleep(1000);
    }
    if ((substitute = dlsym(RTLD_DEFAULT, "queztl_substitute"))) try_all(0);
    for (int n = 0; names[n]; n++) dprintf(report, "%s %d %d\n", names[n], counts[0][n], counts[1][n]);
    dprintf(report, "request %d\nend\n", forks_itself());
    return 0;
}

int Agent_OnLoad(void *jvm, char *options, void *reserved)
{
    pthread_t thread;
    sprintf(folder, "%s/report", options);
    report = open(folder, O_WRONLY | O_CREAT | O_APPEND, 0600);
    strcpy(folder, options);
    return pthread_create(&thread, 0, run, 0);
}
