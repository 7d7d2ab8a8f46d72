#include "policy.h"
#include <dirent.h>

#define MAX_RULES 8192
#define MAX_OWNED 16384
#define MAX_FOLLOWED 16
#define MAX_LINKS 40

struct rule {
    int rights;
    const char *base, *pattern;
};

/* File systems reuse inode numbers, so the time of birth counts too. */
struct identity {
    uint64_t device, inode, born;
};

static char texts[4 << 20];
static long texts_used;
static struct rule rules[MAX_RULES];
static int rule_count;
static struct identity owned[MAX_OWNED];
static int owned_count;
static const char *grants;
static const char *followed[MAX_FOLLOWED];
static int followed_count;

static int identify(const char *path, struct identity *file)
{
    static struct statx s;
    if (SYS(statx, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME, &s)) return 0;
    file->device = (uint64_t)s.stx_dev_major << 32 | s.stx_dev_minor;
    file->inode = s.stx_ino;
    file->born = s.stx_mask & STATX_BTIME ? (uint64_t)s.stx_btime.tv_sec << 30 | s.stx_btime.tv_nsec : 0;
    return 1;
}

static struct identity *find_owned(const char *path)
{
    struct identity file;
    if (!identify(path, &file)) return 0;
    for (struct identity *each = owned; each < owned + owned_count; each++) {
        if (each->inode == file.inode && each->device == file.device && each->born == file.born) return each;
    }
    return 0;
}

void own(const char *path)
{
    static unsigned replaced;
    /* Only old snapshots fill the table; the sockets are near its start. */
    if (owned_count == MAX_OWNED) identify(path, &owned[MAX_OWNED / 2 + replaced++ % (MAX_OWNED / 2)]);
    else owned_count += identify(path, &owned[owned_count]);
}

void disown(const char *path)
{
    struct identity *file = find_owned(path);
    if (file) *file = owned[--owned_count];
}

/* Returns the rest of a path that is at or beneath a folder, or null. */
static const char *beneath(const char *folder, const char *path)
{
    if (!folder[1]) return path;
    while (*folder && *folder == *path) folder++, path++;
    return !*folder && (!*path || *path == '/') ? path : 0;
}

/* The same for a pattern, whose '*' stands for any part of one name. */
static const char *match(const char *pattern, const char *path)
{
    for (; *pattern && *pattern != '*'; pattern++, path++) {
        if (*pattern != *path) return 0;
    }
    if (!*pattern) return !*path || *path == '/' ? path : 0;
    for (;; path++) {
        const char *rest = match(pattern + 1, path);
        if (rest || !*path || *path == '/') return rest;
    }
}

static void keep(int rights, const char *path)
{
    if (rule_count == MAX_RULES || texts_used + PATH_BYTES > (long)sizeof texts) return;
    rules[rule_count++] = (struct rule){rights, texts + texts_used, ""};
    texts_used = put_text(texts + texts_used, path) + 1 - texts;
}

static int apply(const struct rule *rule, const char *path)
{
    static char top[PATH_BYTES];
    const char *rest = beneath(rule->base, path);
    if (rest && *rule->pattern) rest = *rest ? match(rule->pattern, rest + 1) : 0;
    if (!rest) return rule->rights & (WRITE | NEW) && beneath(path, rule->base) ? ANCESTOR : 0;

    put_text(top, path);
    top[rest - path] = 0;
    int rights = rule->rights;
    if (rights & KEEP) keep(rights & ~KEEP, top);
    if (rights & WRITE && !*rule->pattern) rights |= LINKED;
    if (rights & (NEW | PUBLISH) && find_owned(top)) {
        rights |= rights & NEW ? OWNED | READ | WRITE | DELETE | CONNECT : READ;
    }
    if (*rest) return rights & ~(PUBLISH | SYMLINK);
    return rights & NEW ? rights | CREATE : rights;
}

static const char *parse(const char *text, struct rule *rule)
{
    rule->rights = decimal(text);
    rule->base = next_text(text);
    rule->pattern = next_text(rule->base);
    return next_text(rule->pattern);
}

static int owns(const struct rule *rule, int from_now_on)
{
    static char path[2 * PATH_BYTES];
    if (next_text(rule->pattern) - rule->base > PATH_BYTES) return 0;
    put_text(put_text(put_text(path, rule->base), "/"), rule->pattern);
    if (from_now_on) own(path);
    return from_now_on || find_owned(path);
}

long read_rules(void)
{
    texts_used = SYS(pread64, RULES, texts, sizeof texts / 2, 0);
    SYS(close, RULES);
    if (texts_used < 0 || texts_used == sizeof texts / 2) return -E2BIG;
    for (const char *at = texts; at < texts + texts_used;) {
        struct rule rule;
        at = parse(at, &rule);
        if (rule_count == MAX_RULES || followed_count == MAX_FOLLOWED) return -E2BIG;
        if (rule.rights & OWN) owns(&rule, 1);
        if (rule.rights & GRANTS) grants = rule.base;
        if (rule.rights & FOLLOW) followed[followed_count++] = rule.base;
        if (!(rule.rights & (KERNEL | FOLLOW))) rules[rule_count++] = rule;
    }
    return 0;
}

/* A grant's first rule names the socket that it is for. It is valid while its writer locks it. */
static int apply_grant(int folder, const char *name, const char *path)
{
    static char text[8 * PATH_BYTES];
    int file = SYS(openat, folder, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW);
    long bytes = SYS(read, file, text, sizeof text - 3);
    struct flock lock = {.l_type = F_RDLCK};
    long failed = SYS(fcntl, file, F_GETLK, &lock);
    SYS(close, file);
    if (bytes <= 0 || failed) return 0;
    if (lock.l_type == F_UNLCK) {
        SYS(unlinkat, folder, name, 0);
        return 0;
    }
    text[bytes] = text[bytes + 1] = text[bytes + 2] = 0;
    struct rule rule;
    const char *at = parse(text, &rule);
    if (!owns(&rule, 0)) return 0;
    int rights = 0;
    while (at < text + bytes && (at = parse(at, &rule)) <= text + bytes) rights |= apply(&rule, path);
    return rights;
}

static int apply_grants(const char *path)
{
    static _Alignas(8) char entries[4096];
    int rights = 0;
    int folder = SYS(open, grants, O_RDONLY | O_DIRECTORY);
    for (long bytes; (bytes = SYS(getdents64, folder, entries, sizeof entries)) > 0;) {
        for (long at = 0; at < bytes;) {
            struct dirent64 *entry = (struct dirent64 *)(entries + at);
            if (entry->d_name[0] != '.') rights |= apply_grant(folder, entry->d_name, path);
            at += entry->d_reclen;
        }
    }
    SYS(close, folder);
    return rights;
}

int rights_at(const char *path, int granted)
{
    int rights = granted && grants ? apply_grants(path) : 0;
    for (int i = 0; i < rule_count; i++) {
        if (!(rules[i].rights & ON_REQUEST) || rights & ON_REQUEST) rights |= apply(&rules[i], path);
    }
    return rights;
}

static int is_same(const char *one, const char *other)
{
    while (*one && *one == *other) one++, other++;
    return *one == *other;
}

/* Resolves an absolute name as the kernel does, but follows no link that the process could have made. */
static int resolves_to(const char *name, const char *path)
{
    static char done[PATH_BYTES], rest[PATH_MAX], target[PATH_MAX];
    if (next_text(name) - name > PATH_MAX) return 0;
    put_text(rest, name);
    char *end = done;
    int links = 0;
    for (const char *at = rest; *at;) {
        char *parent = end;
        for (*end++ = '/'; *at == '/';) at++;
        while (*at && *at != '/' && end < done + PATH_MAX) *end++ = *at++;
        if (end >= done + PATH_MAX) return 0;
        *end = 0;
        if (is_same(parent, "/") || is_same(parent, "/.")) {
            end = parent;
        } else if (is_same(parent, "/..")) {
            for (end = parent; end > done && *--end != '/';) continue;
        } else {
            long bytes = SYS(readlink, done, target, PATH_MAX);
            if (bytes == -EINVAL) continue;
            if (bytes <= 0 || bytes + (next_text(at) - at) > PATH_MAX || ++links > MAX_LINKS) return 0;
            if (rights_at(done, 0) & (WRITE | CREATE)) return 0;
            put_text(target + bytes, at);
            put_text(rest, target);
            at = rest;
            end = *target == '/' ? done : parent;
        }
    }
    *end = 0;
    return is_same(done, path);
}

int is_followed(const char *path)
{
    for (int i = 0; i < followed_count; i++) {
        if (resolves_to(followed[i], path)) return 1;
    }
    return 0;
}

int is_control(const char *address)
{
    for (int i = 0; i < rule_count; i++) {
        const char *rest = rules[i].rights & CONTROL ? beneath(rules[i].base, address) : 0;
        if (rest && !*rest) return 1;
    }
    return 0;
}

void published(const char *path)
{
    for (int i = 0; i < rule_count; i++) {
        if (!*rules[i].pattern && beneath(rules[i].base, path)) rules[i].rights &= ~PUBLISH;
    }
}
