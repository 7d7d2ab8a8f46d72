/*
 * Gives a cached guest a generated host name, which no file of its image has. That is the simple case
 * of set_name in the script root-names; a shell would take a quarter of the guest's start.
 */
#include "agent.h"

#define CACHED_NAME "\tqueztl\n"

static void replace(const char *path, const char *text)
{
    int file = SYS(open, path, O_WRONLY | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0644);
    SYS(write, file, text, length(text));
    /* After O_TRUNC, ext4 would write the file to the disk at once. */
    SYS(ftruncate, file, length(text));
    SYS(close, file);
}

/* Writes a line over the last one if that has the cached name, and else behind it. */
static void rename_host(const char *path, const char *line)
{
    char tail[64] = "";
    int file = SYS(open, path, O_RDWR | O_NONBLOCK | O_CLOEXEC, 0);
    if (file < 0) return;
    long size = SYS(lseek, file, 0, 2 /* SEEK_END */), from = size < 63 ? 0 : size - 63;
    long at = SYS(pread64, file, tail, size - from, from) - length(CACHED_NAME);
    if (at > 0 && same(tail + at, CACHED_NAME)) {
        while (at > 0 && tail[at - 1] != '\n') at--;
        size = from + at;
    }
    SYS(pwrite64, file, line, length(line), size);
    SYS(ftruncate, file, size + length(line));
    SYS(close, file);
}

/* Keeps the search domains, which are in the first line. */
static void set_name_server(const char *server)
{
    char text[2048], *end = text;
    if (read_file("/etc/resolv.conf", text, sizeof text - 128) < 0) return;
    if (starts(text, "search")) {
        while (*end && *end != '\n') end++;
        *end++ = '\n';
    }
    copy_text(copy_text(end, "nameserver "), server);
    replace("/etc/resolv.conf", text);
}

/* Copies the next field of the setting as a line, and returns its length without the newline. */
static int field(const char **at, char line[32])
{
    int n = 0;
    while (**at && **at != ':' && **at != ',' && n < 30) line[n++] = *(*at)++;
    if (**at == ':') ++*at;
    copy_text(line + n, "\n");
    return n;
}

void set_names(const char *settings)
{
    char name[32], address[32], server[32], line[80];
    const char *at = next_setting(&settings, 'h');
    if (!at) return;
    int bytes = field(&at, name);
    SYS(sethostname, name, bytes);
    replace("/etc/hostname", name);
    field(&at, address);
    char *host = copy_text(line, "hosts ");
    copy_text(copy_text(copy_text(host, address) - 1, "\t"), name);
    rename_host("/etc/hosts", host);
    rename_host("/.dockerenv", line);
    if (!field(&at, server)) return;
    replace("/dev/.queztl/address-eth0", address);
    set_name_server(server);
}
