/*
 * Queztl's agent in the guest: runs programs and carries their streams to the host, by one VirtIO
 * port (docs/inside/agent.md). A static program without a C library; scripts/agent.sh builds it.
 *
 *   agent [-b FOLDER] [-j] [-n] [-p ROWS:COLUMNS] [-u UID:GID[:GROUP...]] [-s SETTINGS] [-t]
 *         [PROGRAM ARGUMENTS...]
 *   agent -a FOLDER BLOCK
 *   agent -c
 *   agent -eTAG
 *   agent -f
 *   agent -g FOLDER
 *   agent -i PID
 *   agent -l
 *   agent -m TEXT...
 *   agent -r [PATH...]
 *   agent -wTAG
 *   agent -x
 *   agent --seed TEXT
 *
 *   PROGRAM  is run at once, and its end is the agent's; without one, the agent stays.
 *   -a  sets the extended attributes of what was unpacked in FOLDER from the tar archive that
 *       standard input has from there on, in blocks of 64 KiB
 *   -b  what programs of "queztl exec" find behind those of PATH
 *   -c  sets the date to the host's
 *   -e  raises inotify events in a shared folder for the changes that standard input lists
 *   -f  freezes the file systems on disks, prints a line, and thaws them when its input ends
 *   -g  enlarges the ext4 file system at FOLDER to the size of its disk, which is standard input
 *   -i  is an init: reaps processes, passes signals to its child PID, and ends with that
 *   -j  programs join the container of a command that another agent starts
 *   -l  waits until closed TCP sockets have sent their data
 *   -m  prints 256 bytes around each place where the memory of a process has one of the texts
 *   -n  PROGRAM has no input
 *   -p  PROGRAM has a terminal of its own, which the agent carries
 *   -r  relays Unix sockets at these paths, or else TCP ports, by its standard input and output
 *   -s  limits, groups and capabilities of PROGRAM
 *   -t  PROGRAM has the streams that the agent has, a terminal or not, and no agent
 *   -w  leaves a process that refreshes the open files of a shared folder when the host writes to them
 *   -x  copies a tar archive of files in the working directory from a pipe, and adds their capabilities
 *   --seed  has the kernel reseed its random numbers, with TEXT among the input
 */
#include "agent.h"

static const char PORT[] = "io.queztl.agent";
static const char SOURCE[] __attribute__((used)) = "source " SOURCE_HASH;
static unsigned char received[HEADER + MAX_FRAME + 65536];
static size_t received_bytes;
static int greeted;
static char **variables;
static const char *last_folder;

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

/* Only ever to a lower address. */
void *memmove(void *to, const void *from, size_t bytes)
{
    return memcpy(to, from, bytes);
}

/* ---- the port */

long read_file(const char *path, char *text, size_t bytes)
{
    int file = SYS(open, path, O_RDONLY | O_CLOEXEC, 0);
    if (file < 0) return -1;
    long n = SYS(read, file, text, bytes - 1);
    SYS(close, file);
    text[n < 0 ? 0 : n] = 0;
    if (n > 0 && text[n - 1] == '\n') text[n - 1] = 0;
    return n;
}

static int open_port(void)
{
    static char entries[8192], path[512], name[128];
    static const char folder[] = "/sys/class/virtio-ports/";
    int ports = SYS(open, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    long bytes, found = -ENOENT;
    while (ports >= 0 && (bytes = SYS(getdents64, ports, entries, sizeof entries)) > 0) {
        for (long at = 0; at < bytes;) {
            char *entry = entries + at + 19;
            at += *(unsigned short *)(entries + at + 16);
            size_t n = length(entry);
            if (n > 64) continue;
            memcpy(path, folder, sizeof folder);
            memcpy(path + sizeof folder - 1, entry, n);
            memcpy(path + sizeof folder - 1 + n, "/name", 6);
            if (read_file(path, name, sizeof name) <= 0 || !same(name, PORT)) continue;
            memcpy(path, "/dev/", 5);
            memcpy(path + 5, entry, n + 1);
            found = SYS(open, path, O_RDWR | O_NONBLOCK | O_CLOEXEC, 0);
        }
    }
    if (ports >= 0) SYS(close, ports);
    return found;
}

/* Its device may be a moment behind its driver. */
static int await_port(void)
{
    int port;
    for (int i = 0; (port = open_port()) == -ENOENT && i < 1000; i++) SYS(poll, 0, 0, 1 + i / 20);
    return port;
}

/* ---- orders of the host */

/* Variables of this process, with those of the order in their place, and the last folder of PATH. */
static char **environment(char **more, int count, const char *last)
{
    static char *all[8192];
    static char path[8192];
    int n = 0;
    for (char **v = variables; *v && n < 4000; v++) {
        int replaced = 0;
        for (int i = 0; i < count && !replaced; i++) {
            size_t name = 0;
            while (more[i][name] && more[i][name] != '=' && more[i][name] == (*v)[name]) name++;
            replaced = more[i][name] == '=' && (*v)[name] == '=';
        }
        if (!replaced) all[n++] = *v;
    }
    for (int i = 0; i < count && n < 8190; i++) all[n++] = more[i];
    all[n] = 0;
    const char *old = search_path(all);
    size_t bytes = length(old);
    if (last && bytes + length(last) + 8 < sizeof path) {
        memcpy(path, "PATH=", 5);
        memcpy(path + 5, old, bytes);
        path[5 + bytes] = ':';
        memcpy(path + 6 + bytes, last, length(last) + 1);
        int i = 0;
        while (i < n && !starts(all[i], "PATH=")) i++;
        all[i] = path;
        all[i == n ? n + 1 : n] = 0;
    }
    return all;
}

/* Those that the main command was given are from then on those of this process. */
static void keep_variables(char **from)
{
    static char *kept[8192];
    static char text[MAX_FRAME];
    size_t at = 0;
    int n = 0;
    for (; *from && n < 8191; from++) {
        size_t bytes = length(*from) + 1;
        if (at + bytes > sizeof text) break;
        memcpy(text + at, *from, bytes);
        kept[n++] = text + at;
        at += bytes;
    }
    kept[n] = 0;
    variables = kept;
}

/* UID:GID[:GROUP...] */
static void read_user(const char *text, struct user *user)
{
    user->count = 0;
    user->uid = read_number(&text);
    user->gid = read_number(&text);
    while (*text && user->count < 64) user->groups[user->count++] = read_number(&text);
}

static void start(uint32_t id, unsigned char *data, size_t bytes)
{
    static char *words[4096];
    static struct user user;
    char **strings = words;
    int n = 0, flags;
    if (bytes < 10 || data[bytes - 1]) return;
    memcpy(&flags, data, 4);
    for (char *text = (char *)data + 8; text < (char *)data + bytes && n < 4094;) {
        strings[n++] = text;
        text += length(text) + 1;
    }
    strings[n] = 0;
    int other = flags & WITH_USER && n > 0;
    if (other) {
        read_user(*strings++, &user);
        n--;
    }
    const char *settings = 0;
    if (flags & WITH_SETTINGS && n > 0) {
        settings = *strings++;
        n--;
    }
    int count = 0;
    while (1 + count < n && *strings[1 + count]) count++;
    if (2 + count >= n) return;
    char **all = environment(strings + 1, count, id == MAIN ? 0 : last_folder);
    struct program program = {strings + 2 + count, all, strings[0], other ? &user : 0, settings};
    session_start(id, flags, data[4] | data[5] << 8, data[6] | data[7] << 8, &program);
    if (id == MAIN && count) keep_variables(all);
}

/* Others may resume from the same snapshot, and must not draw the same numbers. */
static int reseed(const void *seed, size_t bytes)
{
    int file = SYS(open, "/dev/urandom", O_WRONLY | O_CLOEXEC, 0);
    if (file < 0) return 0;
    SYS(write, file, seed, bytes);
    int done = SYS(ioctl, file, 0x5207 /* RNDRESEEDCRNG */, 0) >= 0;
    SYS(close, file);
    return done;
}

/* Takes the date and a seed. */
static void restored(const unsigned char *data, size_t bytes)
{
    uint64_t nanos;
    if (bytes < 8) return;
    memcpy(&nanos, data, 8);
    int64_t now[2] = {nanos / 1000000000, nanos % 1000000000};
    if (!set_date()) SYS(clock_settime, 0 /* CLOCK_REALTIME */, now);
    reseed(data + 8, bytes - 8);
}

/* True at the host's farewell. */
static int take_frames(void)
{
    size_t at = 0;
    int farewell = 0;
    while (!greeted && received_bytes - at >= sizeof HELLO) {
        greeted = same((char *)received + at, HELLO);
        at += greeted ? sizeof HELLO : 1;
    }
    while (greeted && received_bytes - at >= HEADER) {
        uint32_t id, second;
        memcpy(&id, received + at, 4);
        memcpy(&second, received + at + 4, 4);
        size_t bytes = second & 0xffffff;
        if (bytes > MAX_FRAME) SYS(exit_group, 125);
        if (received_bytes - at < HEADER + bytes) break;
        unsigned char *data = received + at + HEADER;
        int kind = second >> 24;
        if (kind == START) {
            start(id, data, bytes);
        } else if (kind == FAREWELL) {
            farewell = 1;
        } else if (kind == RESTORED) {
            restored(data, bytes);
            set_freezer(THAWED);
        } else if (kind == FREEZE && bytes) {
            payload[0] = set_freezer(data[0]);
            if (data[0] != THAWED) send_frame(MAIN, FREEZE_DONE, 1);
        } else {
            session_frame(id, kind, data, bytes);
        }
        at += HEADER + bytes;
    }
    if (at) {
        memmove(received, received + at, received_bytes - at);
        received_bytes -= at;
    }
    return farewell;
}

/* Takes what has come, as much at once as there is room for. */
static int listen(int port)
{
    long n = 1;
    while (n > 0 && received_bytes < sizeof received) {
        n = SYS(read, port, received + received_bytes, sizeof received - received_bytes);
        if (n > 0) received_bytes += n;
    }
    return take_frames();
}

/* ---- the beginning */

static int watch_children(void)
{
    uint64_t mask = 1UL << (SIGCHLD - 1) | 1UL << (SIGPIPE - 1);
    int priority = 0;
    SYS(rt_sigprocmask, SIG_BLOCK, &mask, 0, 8);
    for (int i = 0; i < 4; i++) handle_signal(((int[]){SIGHUP, SIGINT, SIGQUIT, SIGTERM})[i], SIG_IGN, 0);
    /* So that a program that prints a lot is not stopped for each piece of it. */
    SYS(sched_setscheduler, 0, 3 /* SCHED_BATCH */, &priority);
    mask = 1UL << (SIGCHLD - 1);
    return SYS(signalfd4, -1, &mask, 8, O_CLOEXEC | O_NONBLOCK);
}

/* The names that programs know their streams by; where udev is, they are there. */
static void name_streams(void)
{
    SYS(symlink, "/proc/self/fd", "/dev/fd");
    SYS(symlink, "/proc/self/fd/0", "/dev/stdin");
    SYS(symlink, "/proc/self/fd/1", "/dev/stdout");
    SYS(symlink, "/proc/self/fd/2", "/dev/stderr");
}

static void serve(int port, int flags, int rows, int columns, const struct program *program)
{
    static struct signalfd_siginfo signal;
    int signals = watch_children();
    port_opened(port);
    name_streams();
    memcpy(payload - HEADER, HELLO, sizeof HELLO);
    while (SYS(write, port, payload - HEADER, sizeof HELLO) == -EAGAIN) SYS(poll, 0, 0, 1);
    if (program) session_start(MAIN, flags, rows, columns, program);
    int heard = 0;
    while (!session_serve()) {
        if (session_wait(signals)) heard |= listen(port);
        while (SYS(read, signals, &signal, sizeof signal) > 0);
    }
    /* Nothing that was printed is on its way any more once the host has answered its end. */
    for (int i = 0; i < 10000 && !heard; i++) {
        struct pollfd wait = {port, POLLIN, 0};
        SYS(poll, &wait, 1, 10);
        heard |= listen(port);
    }
    SYS(exit_group, main_status());
}

static void on_terminal(const struct program *program)
{
    SYS(setsid, 0);
    SYS(ioctl, 0, TIOCSCTTY, 1);
    for (int i = 0; program->user && i < 3; i++) SYS(fchown, i, program->user->uid, program->user->gid);
    become(program);
}

/* Enlarges the ext4 file system at a path to the size of its disk, which is standard input. */
static int grow(const char *path)
{
    uint64_t bytes, status[15] /* struct statfs */;
    int folder = SYS(open, path, O_RDONLY, 0);
    if (folder < 0 || SYS(fstatfs, folder, status) < 0) return 1;
    if (SYS(ioctl, 0, 0x80081272 /* BLKGETSIZE64 */, &bytes) < 0) return 1;
    uint64_t blocks = bytes / status[1] /* f_bsize */;
    return SYS(ioctl, folder, 0x40086610 /* EXT4_IOC_RESIZE_FS */, &blocks) < 0;
}

static int begin(int count, char **words)
{
    static struct user user;
    struct program program = {0, words + count + 1, 0, 0, 0};
    int flags = 0, terminal = 0, rows = 0, columns = 0, i = 1, file;
    variables = words + count + 1;
    /* Else a stream of a program could have the number of a standard stream. */
    while ((file = SYS(open, "/dev/null", O_RDWR, 0)) >= 0 && file <= 2);
    if (file > 2) SYS(close, file);
    if (count == 3 && same(words[1], "-g")) return grow(words[2]);
    if (count == 4 && same(words[1], "--attributes")) return copy_attributes(words[2], words[3], 0);
    if (count == 4 && same(words[1], "--attributes-below")) return copy_attributes(words[2], words[3], 1);
    if (count == 2 && same(words[1], "-c")) return !set_date();
    if (count == 2 && same(words[1], "-l")) {
        await_connections();
        return 0;
    }
    if (count == 3 && same(words[1], "--seed")) return !reseed(words[2], length(words[2]));
    if (count > 2 && same(words[1], "-m")) return search_memory(words + 2, count - 2);
    if (count == 2 && same(words[1], "-x")) return !add_capabilities();
    if (count == 2 && same(words[1], "-f")) return freeze_file_systems();
    if (count == 2 && starts(words[1], "-e")) return replay_changes(words[1] + 2);
    if (count == 2 && starts(words[1], "-w")) {
        /* Else systemd's shutdown waits 90 s for it (systemd.io, "Storage Daemons for the Root File System"). */
        words[0][0] = '@';
        return refresh_files(words[1] + 2);
    }
    if (count >= 2 && same(words[1], "-r")) return relay(words + 2, count - 2);
    if (count == 3 && same(words[1], "-i")) {
        const char *command = words[2];
        return serve_as_init(read_number(&command));
    }
    if (count == 4 && same(words[1], "-a")) {
        const char *block = words[3];
        return !set_attributes(words[2], (long)read_number(&block) << 16);
    }
    for (; i < count && words[i][0] == '-' && words[i][1]; i++) {
        char option = words[i][1];
        if (option == '-') {
            i++;
            break;
        } else if (option == 'b' && i + 1 < count) {
            last_folder = words[++i];
        } else if (option == 'u' && i + 1 < count) {
            read_user(words[++i], &user);
            program.user = &user;
        } else if (option == 's' && i + 1 < count) {
            program.settings = words[++i];
        } else if (option == 'j') {
            join_other_command();
        } else if (option == 'n') {
            flags |= WITHOUT_INPUT;
        } else if (option == 'p' && i + 1 < count) {
            const char *size = words[++i];
            flags |= WITH_TERMINAL;
            rows = read_number(&size);
            columns = read_number(&size);
        } else if (option == 't') {
            terminal = 1;
        }
    }
    program.words = words + i;
    if (i < count && terminal) on_terminal(&program);
    int port = await_port();
    if (port < 0) {
        say("queztl: the guest has no port for the agent.\n");
        return 125;
    }
    serve(port, flags, rows, columns, i < count ? &program : 0);
    return 0;
}

__attribute__((used)) static void first(long *stack)
{
    SYS(exit_group, begin(*stack, (char **)(stack + 1)));
}

__asm__(".globl _start\n_start: mov %rsp, %rdi\n and $-16, %rsp\n call first\n");
