/*
 * Repeats the host's changes to a shared folder, so that the kernel raises inotify events. The device
 * recognises these calls by their group, and changes nothing (docs/inside/file-events.md).
 * Also refreshes open files that the host has written to, and recalls delegated ones
 * (docs/inside/share-cache.md).
 */
#include "agent.h"
#include <linux/mount.h>
#include <linux/openat2.h>

/* The groups of FuseReplay. */
#define AS_IT_IS 0xffffff00
#define BEFORE_CREATION (AS_IT_IS + 1)
#define BEFORE_UNLINK (AS_IT_IS + 2)
#define BEFORE_RMDIR (AS_IT_IS + 3)

/* The group of FuseRefresh. */
#define REFRESH (AS_IT_IS + 4)

/* The group of FuseRecall, and the errors by which it ends a wait. */
#define RECALL (AS_IT_IS + 5)
#define RECALL_ONE EREMCHG
#define DROP_UNUSED EOVERFLOW

#define UTIME_NOW 0x3fffffff
#define UTIME_OMIT 0x3ffffffe

#define SCHED_FIFO 1
#define MOST_FAILURES 64

#define FAILED 1
#define UNWATCHED 2

struct place {
    int folder;
    const char *name;
};

int any_numbered(int parent, const char *path, int (*test)(int folder, const char *name))
{
    char entries[4096] __attribute__((aligned(8)));
    int folder = SYS(openat, parent, path, O_RDONLY | O_DIRECTORY), found = 0;
    for (long bytes; !found && (bytes = SYS(getdents64, folder, entries, sizeof entries)) > 0;) {
        for (long at = 0; at < bytes && !found; at += *(unsigned short *)(entries + at + 16)) {
            const char *name = entries + at + 19;
            found = *name >= '0' && *name <= '9' && test(folder, name);
        }
    }
    SYS(close, folder);
    return found;
}

static int is_inotify(int folder, const char *name)
{
    char target[32] = {0};
    SYS(readlinkat, folder, name, target, sizeof target - 1);
    return same(target, "anon_inode:inotify");
}

static int has_inotify(int proc, const char *process)
{
    char path[32];
    copy_text(copy_text(path, process), "/fd");
    return any_numbered(proc, path, is_inotify);
}

/* A private, writable mount with the same inodes as the guest's, and no other mount beneath it. */
static int mount_again(const char *tag)
{
    int context = SYS(fsopen, "virtiofs", 0);
    SYS(fsconfig, context, FSCONFIG_SET_STRING, "source", tag);
    SYS(fsconfig, context, FSCONFIG_CMD_CREATE);
    return SYS(fsmount, context, 0, MOUNT_ATTR_NODEV);
}

/* With any other group the calls would change the host's files. */
static void view(uint32_t group)
{
    SYS(setfsgid, group);
    if ((uint32_t)SYS(setfsgid, group) != group) SYS(exit_group, FAILED);
}

static struct place find(int root, char *path)
{
    struct open_how how = {O_PATH | O_DIRECTORY, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    char *name = path + length(path);
    while (name > path && name[-1] != '/') name--;
    if (name > path) name[-1] = 0;
    view(AS_IT_IS);
    return (struct place){SYS(openat2, root, name > path ? path : ".", &how, sizeof how), name};
}

/* Setting both times raises IN_ATTRIB; setting only that of modification, IN_MODIFY. */
static void touch(struct place at, long accessed)
{
    long times[4] = {0, accessed, 0, UTIME_NOW};
    view(AS_IT_IS);
    SYS(utimensat, at.folder, at.name, times, AT_SYMLINK_NOFOLLOW);
}

static void close_written(struct place at)
{
    SYS(close, SYS(openat, at.folder, at.name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK));
}

static void create(struct place at, int folder)
{
    view(BEFORE_CREATION);
    long error = folder ? SYS(mkdirat, at.folder, at.name, 0) : SYS(mknodat, at.folder, at.name, 0);
    if (error == -EINVAL) SYS(symlinkat, ".", at.folder, at.name);
    if (error == -EEXIST) touch(at, UTIME_NOW);
}

static void move(struct place from, struct place to)
{
    view(BEFORE_UNLINK);
    if (SYS(renameat, from.folder, from.name, to.folder, to.name) == 0) return;
    create(to, 0);
    touch(to, UTIME_OMIT);
    close_written(to);
}

static void replay(char kind, struct place at, struct place previous)
{
    switch (kind) {
    case 'a':
    case 'm':
        touch(at, kind == 'a' ? UTIME_NOW : UTIME_OMIT);
        break;
    case 'w':
        close_written(at);
        break;
    case 'c':
    case 'C':
        create(at, kind == 'C');
        break;
    case 'd':
    case 'D':
        view(kind == 'D' ? BEFORE_RMDIR : BEFORE_UNLINK);
        SYS(unlinkat, at.folder, at.name, kind == 'D' ? AT_REMOVEDIR : 0);
        break;
    case 't':
        move(previous, at);
        break;
    }
}

int replay_changes(const char *tag)
{
    static char changes[1 << 20];
    long bytes = 0, n;
    while ((n = SYS(read, 0, changes + bytes, sizeof changes - 2 - bytes)) > 0) bytes += n;
    if (!any_numbered(AT_FDCWD, "/proc", has_inotify)) return UNWATCHED;
    int root = mount_again(tag);
    if (root < 0) return FAILED;
    struct place previous = {-1, ""};
    for (char *change = changes, *next; change < changes + bytes; change = next) {
        next = change + length(change) + 1;
        struct place at = find(root, change + 1);
        if (at.folder >= 0) replay(*change, at, previous);
        SYS(close, previous.folder);
        previous = at;
    }
    return 0;
}

/* Opens a directory of the working directory's file system, by FUSE's file handle for a node ID. */
static int open_node(uint32_t node)
{
    uint32_t handle[] = {12, 0x81, 0, node, 0};
    return SYS(open_by_handle_at, AT_FDCWD, handle, O_PATH);
}

static void recall(void)
{
    struct { uint32_t folder; char name[256]; } file;
    struct statx status;
    view(RECALL);
    if (SYS(getxattr, ".", "trusted.recall", &file, sizeof file) > 0) {
        int folder = open_node(file.folder);
        SYS(statx, folder, file.name, AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC, STATX_SIZE, &status);
        SYS(close, folder);
    }
    view(REFRESH);
}

/* Linux drops the unused names of a file system whenever that is reconfigured. */
static void drop_unused(int root)
{
    int context = SYS(fspick, root, "", FSPICK_EMPTY_PATH);
    SYS(fsconfig, context, FSCONFIG_CMD_RECONFIGURE);
    SYS(close, context);
}

/* Returns once the device knows of this agent, and leaves a child that runs until it is killed. */
int refresh_files(const char *tag)
{
    int root = mount_again(tag), priority = 1;
    if (root < 0) return FAILED;
    view(REFRESH);
    int folder = SYS(openat, root, ".queztl-refresh", O_PATH | O_DIRECTORY);
    if (folder < 0) return FAILED;
    long child = SYS(fork, 0);
    if (child) return child < 0 ? FAILED : 0;
    SYS(setsid, 0);
    for (int file = 0; file < folder; file++) {
        if (file != root) SYS(close, file);
    }
    const char *name = SYS(fchdir, folder) == 0 && open_node(1) >= 0 ? "next-or-recall" : "next";
    /* A stop sends SIGTERM to all, and the others may still use their files. */
    uint64_t blocked = 1 << (SIGTERM - 1);
    SYS(rt_sigprocmask, SIG_BLOCK, &blocked, 0, 8);
    /* All input of the guest waits for this process. */
    SYS(sched_setscheduler, 0, SCHED_FIFO, &priority);
    for (int failures = 0; failures < MOST_FAILURES;) {
        int file = SYS(openat, folder, name, O_RDONLY | O_NONBLOCK);
        if (file >= 0) SYS(close, file);
        if (file == -RECALL_ONE) recall();
        if (file == -DROP_UNUSED) drop_unused(root);
        failures = file >= 0 || file == -ENOENT || file == -RECALL_ONE ? 0 : failures + 1;
    }
    return FAILED;
}
