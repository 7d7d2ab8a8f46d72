/* hold-process PID stops all threads of a process on the host as a debugger does, so that only
 * SIGKILL has an effect (ForceStopTest). It prints "held" or "forbidden", and ends with the process. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/wait.h>

int main(int count, char **arguments) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%s/task", arguments[1]);
    int held = 0, before;
    do {
        before = held;
        DIR *threads = opendir(path);
        if (!threads) return perror(path), 1;
        for (struct dirent *entry; (entry = readdir(threads));) {
            int thread = atoi(entry->d_name);
            if (thread && !ptrace(PTRACE_SEIZE, thread, 0, 0)) {
                ptrace(PTRACE_INTERRUPT, thread, 0, 0);
                waitpid(thread, NULL, __WALL);
                held++;
            }
        }
        closedir(threads);
    } while (held != before);
    puts(held ? "held" : "forbidden");
    fflush(stdout);
    while (waitpid(-1, NULL, __WALL) > 0 || errno == EINTR) {}
    return 0;
}
