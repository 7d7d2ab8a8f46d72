/* The namespaces and the cgroup of an image's command, and how other programs join them (docs/inside/process-1.md). */
#include "agent.h"
#include <linux/mount.h>
#include <linux/reboot.h>
#include <linux/sched.h>
#include <linux/wait.h>

#define COMMAND_PID "/dev/.queztl/command.pid"
#define CGROUPS "/sys/fs/cgroup"
#define MNT_DETACH 2
#define JOIN_MILLIS 60000

void write_file(const char *path, const char *text, size_t bytes)
{
    int file = SYS(open, path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    SYS(write, file, text, bytes);
    SYS(close, file);
}

static const char *proc_path(int process, const char *name)
{
    static char path[96];
    copy_text(copy_text(copy_text(path, "/proc/"), decimal(process)), name);
    return path;
}

/* Moving a process into a cgroup later would wait for the kernel's RCU, some 20 ms. */
static long fork_into(const char *cgroup, uint64_t namespaces)
{
    int folder = SYS(open, cgroup, O_PATH | O_CLOEXEC);
    struct clone_args how = {.flags = namespaces | CLONE_INTO_CGROUP, .exit_signal = SIGCHLD, .cgroup = folder};
    long child = SYS(clone3, &how, sizeof how);
    if (child < 0) child = SYS(clone, namespaces | SIGCHLD);
    SYS(close, folder);
    return child;
}

int command_process(void)
{
    char text[16];
    const char *at = text;
    return read_file(COMMAND_PID, text, sizeof text) < 0 ? -1 : (int)read_number(&at);
}

/* ---- the keeper, which stays outside */

/* reboot(2) in a namespace kills its process 1, but reports SIGHUP or SIGINT to the parent. */
static int was_killed(int zombie)
{
    char name[48], text[1024];
    copy_text(copy_text(copy_text(name, "/task/"), decimal(zombie)), "/stat");
    long bytes = read_file(proc_path(zombie, name), text, sizeof text);
    if (bytes < 3) return 0;
    /* The last field is the thread's own exit code, which is 0 if it has made the call itself. */
    return same(text + bytes - 3, " 9") || same(text + bytes - 3, " 0");
}

static int end_status(int command, const siginfo_t *end)
{
    int number = end->si_status;
    if (end->si_code == CLD_EXITED) return number;
    if ((number != SIGHUP && number != SIGINT) || !was_killed(command)) return 128 + number;
    /* That is how an init ends when it is asked to stop. */
    if (SYS(access, STOPPING, 0) == 0) return 0;
    SYS(sync, 0);
    return SYS(reboot, LINUX_REBOOT_MAGIC1, LINUX_REBOOT_MAGIC2,
               number == SIGHUP ? LINUX_REBOOT_CMD_RESTART : LINUX_REBOOT_CMD_POWER_OFF);
}

static void keep(int command)
{
    uint64_t all = ALL_SIGNALS;
    siginfo_t info = {0};
    struct signalfd_siginfo signal;
    watch_start();
    SYS(close_range, 3, ~0U, 0);
    int signals = SYS(signalfd4, -1, &all, 8, O_NONBLOCK);
    while (SYS(waitid, P_PID, command, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || !info.si_pid) {
        watch_memory(signals);
        while (SYS(read, signals, &signal, sizeof signal) > 0) {
            /* The agent signals this process until the command's is known. */
            if (signal.ssi_pid == SYS(getppid, 0)) SYS(kill, command, signal.ssi_signo);
        }
    }
    report_kills();
    await_connections();
    await_relays_end();
    SYS(exit_group, end_status(command, &info));
}

void signal_command(int keeper, int number)
{
    int command = command_process();
    if (command > 0 && number != SIGHUP && number != SIGWINCH) write_file(STOPPING, "", 0);
    SYS(kill, command > 0 ? command : keeper, number);
}

/* ---- process 1 */

static void mount_anew(const char *type, const char *path)
{
    SYS(umount2, path, MNT_DETACH);
    SYS(mount, type, path, type, MS_NOSUID | MS_NODEV | MS_NOEXEC, 0);
}

/* The VM enforces the limits, so the cgroup only shows them. Each setting is FILE=VALUE. */
static void show_limits(const char *settings)
{
    for (const char *at; (at = next_setting(&settings, 'm'));) {
        char text[64], source[96], target[96], *value = text, *end = text;
        for (; *at && *at != ',' && end < text + sizeof text - 1; at++) {
            *end++ = *at == '=' ? 0 : *at;
            if (*at == '=') value = end;
        }
        if (value == text) continue;
        *end++ = '\n';
        copy_text(copy_text(source, "/dev/.queztl/"), text);
        copy_text(copy_text(target, CGROUPS "/"), text);
        write_file(source, value, end - value);
        SYS(mount, source, target, 0, MS_BIND, 0);
    }
}

void create_container(const char *settings)
{
    char self[16];
    uint64_t blocked = block_signals(ALL_SIGNALS);
    prepare_memory(settings);
    long child = fork_into(CGROUPS "/container", CLONE_NEWPID | CLONE_NEWNS);
    if (child > 0) keep(child);
    if (child < 0) fork_watcher();
    long digits = SYS(readlink, "/proc/self", self, sizeof self);
    /* On a kernel without PID namespaces, this process becomes the command. */
    if (child == 0) {
        accept_fatal_signals();
        SYS(setsid, 0);
        SYS(ioctl, 0, TIOCSCTTY, 1);
        SYS(unshare, CLONE_NEWCGROUP);
        mount_anew("proc", "/proc");
        mount_anew("cgroup2", CGROUPS);
        show_limits(settings);
    }
    write_file(COMMAND_PID, self, digits);
    block_signals(blocked);
}

/* ---- other programs */

static enum freezer freezer;

/* No process returns to user mode after the write, so there is nothing to wait for. */
int set_freezer(enum freezer state)
{
    if (state == THAWED && freezer == THAWED) return 1;
    int file = SYS(open, CGROUPS "/container/cgroup.freeze", O_WRONLY | O_CLOEXEC, 0);
    int done = command_process() > 0 && SYS(write, file, state == THAWED ? "0" : "1", 1) == 1;
    SYS(close, file);
    if (done) freezer = state;
    return done;
}

static int enter(int process, const char *name)
{
    int file = SYS(open, proc_path(process, name), O_RDONLY | O_CLOEXEC);
    long error = SYS(setns, file, 0);
    SYS(close, file);
    return !error;
}

static int await_command(int keeper)
{
    siginfo_t end = {0};
    int command;
    for (int i = 0; (command = command_process()) == 0 && i < JOIN_MILLIS && !end.si_pid; i += 5) {
        if (keeper > 0 && SYS(waitid, P_PID, keeper, &end, WEXITED | WNOHANG | WNOWAIT) < 0) break;
        SYS(poll, 0, 0, 5);
    }
    return command;
}

long fork_into_container(int keeper)
{
    static char groups[4096], path[sizeof CGROUPS + sizeof groups];
    int command = await_command(keeper);
    if (command <= 0 || !enter(command, "/ns/pid")) return SYS(fork, 0);
    /* An init moves to a cgroup further down; the one above then takes no processes. */
    read_file(proc_path(command, "/cgroup"), groups, sizeof groups);
    const char *own = groups;
    while (*own && !starts(own, "0::/")) own++;
    copy_text(copy_text(path, CGROUPS), *own ? own + 3 : "");
    long child = freezer == SUSPENDED ? SYS(fork, 0) : fork_into(path, 0);
    if (child == 0) {
        SYS(getcwd, path, sizeof path);
        enter(command, "/ns/cgroup");
        if (enter(command, "/ns/mnt")) SYS(chdir, path);
    }
    return child;
}

void leave_container_pids(void)
{
    enter(SYS(getpid, 0), "/ns/pid");
}

long fork_beside_container(int keeper)
{
    await_command(keeper);
    leave_container_pids();
    return SYS(fork, 0);
}

int watch_container(int with_mounts)
{
    int command = command_process();
    if (command <= 0) return -1;
    int file = SYS(pidfd_open, command, 0);
    if (with_mounts) enter(command, "/ns/mnt");
    struct pollfd end = {file, POLLIN, 0};
    return SYS(poll, &end, 1, 0) > 0 ? -ESRCH : file;
}
