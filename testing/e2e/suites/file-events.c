/* Prints the inotify events of the paths that are its arguments, one in each line. */
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

int main(int count, char **paths)
{
    static const char *const names[] = {
        "access", "modify", "attrib", "written", "closed", "open", "from", "to", "create", "delete"};
    static char events[4096] __attribute__((aligned(8)));
    int file = inotify_init();
    int changes = IN_MODIFY | IN_ATTRIB | IN_CLOSE_WRITE | IN_MOVE | IN_CREATE | IN_DELETE;
    setlinebuf(stdout);
    for (int i = 1; i < count; i++) inotify_add_watch(file, paths[i], changes);
    puts("watching");
    for (long bytes; (bytes = read(file, events, sizeof events)) > 0;) {
        for (char *at = events; at < events + bytes;) {
            struct inotify_event *event = (struct inotify_event *)at;
            if (event->mask & changes) {
                printf("%s %s\n", names[__builtin_ctz(event->mask)], event->len ? event->name : paths[event->wd]);
            }
            at += sizeof *event + event->len;
        }
    }
    return 1;
}
