/* What a container's programs are started with: limits, further groups, capabilities. */
#include "agent.h"
#include <linux/capability.h>
#include <linux/prctl.h>

#define MAX_GROUP_FILE (4 << 20)

uint64_t read_number(const char **text)
{
    uint64_t value = 0;
    while (**text >= '0' && **text <= '9') value = 10 * value + *(*text)++ - '0';
    if (**text == ':') ++*text;
    return value;
}

int has_setting(const char *settings, char kind)
{
    return next_setting(&settings, kind) != 0;
}

/* The value of the next setting of this kind, or null; it ends with a comma. */
const char *next_setting(const char **at, char kind)
{
    while (*at && **at) {
        const char *item = *at;
        while (**at && *(*at)++ != ',');
        if (*item == kind) return item + 1;
    }
    return 0;
}

static const char *group_file(void)
{
    static char text[MAX_GROUP_FILE + 1];
    static int loaded;
    if (!loaded++) {
        int file = SYS(open, "/etc/group", O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0);
        long bytes = 0, n;
        while ((n = SYS(read, file, text + bytes, MAX_GROUP_FILE - bytes)) > 0) bytes += n;
    }
    return text;
}

/* By its name in /etc/group, whose lines are NAME:PASSWORD:NUMBER:MEMBERS, or by its number. */
static int find_group(const char *setting)
{
    static char name[258];
    size_t n = 0;
    while (setting[n] && setting[n] != ',' && n < sizeof name - 2) name[n] = setting[n], n++;
    name[n] = 0;
    const char *at = name;
    int number = read_number(&at);
    if (!*at) return number;
    for (at = group_file(); *at;) {
        if (starts(at, name) && at[n] == ':') {
            for (at += n + 1; *at && *at != ':' && *at != '\n';) at++;
            if (at[0] == ':' && at[1] >= '0' && at[1] <= '9') return at++, read_number(&at);
        }
        while (*at && *at++ != '\n');
    }
    say("queztl: --group-add: the guest has no group '");
    say(name);
    say("' in /etc/group; give its number instead.\n");
    give_up(CANNOT_RUN);
}

static void add_group(struct user *user, int group)
{
    for (int i = 0; i < user->count; i++) {
        if (user->groups[i] == group) return;
    }
    if (user->count < MAX_GROUPS) user->groups[user->count++] = group;
}

static void set_limits(const char *at)
{
    for (const char *value; (value = next_setting(&at, 'l'));) {
        int resource = read_number(&value);
        uint64_t limits[2];
        limits[0] = read_number(&value);
        limits[1] = read_number(&value);
        if (SYS(setrlimit, resource, limits) == 0) continue;
        say("queztl: --ulimit: the guest's kernel refuses ");
        say(resource == 7 /* RLIMIT_NOFILE */ ? "more open files than its fs.nr_open; ask for fewer.\n"
                                              : "one of the limits; ask for a lower one.\n");
        give_up(CANNOT_RUN);
    }
}

/* Out of the bounding set, no execve brings them back. EINVAL: the kernel has no such capability. */
static int drop_bounding(uint64_t dropped)
{
    for (int i = 0; i < 64; i++) {
        long error = dropped >> i & 1 ? SYS(prctl, PR_CAPBSET_DROP, i) : 0;
        if (error && error != -EINVAL) return 0;
    }
    return 1;
}

static int drop_own(uint64_t dropped)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[2] = {0};
    if (SYS(capget, &header, sets) < 0) return 0;
    for (int i = 0; i < 2; i++) {
        uint32_t kept = ~(dropped >> 32 * i);
        sets[i].effective &= kept;
        sets[i].permitted &= kept;
        sets[i].inheritable &= kept;
    }
    return SYS(capset, &header, sets) == 0;
}

/* The order matters: each step needs a capability that a later one takes away. */
int apply_settings(const struct program *program)
{
    static struct user user = {0, 0, 1, {0}};
    const char *at = program->settings, *value;
    int changes_user = program->user != 0;
    if (changes_user) user = *program->user;
    for (; (value = next_setting(&at, 'g')); changes_user = 1) add_group(&user, find_group(value));
    set_limits(program->settings);
    write_file("/proc/self/oom_score_adj", "0", 1);
    at = program->settings;
    uint64_t dropped = (value = next_setting(&at, 'c')) ? read_number(&value) : 0;
    if (!drop_bounding(dropped)) return 0;
    if (changes_user && (SYS(setgroups, user.count, user.groups) < 0 || SYS(setgid, user.gid) < 0 ||
                         SYS(setuid, user.uid) < 0)) {
        return 0;
    }
    if (dropped && !drop_own(dropped)) return 0;
    at = program->settings;
    return !next_setting(&at, 'n') || SYS(prctl, PR_SET_NO_NEW_PRIVS, 1) == 0;
}
