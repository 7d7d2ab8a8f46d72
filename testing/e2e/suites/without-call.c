/* without-call NUMBER PROGRAM [ARGUMENT...] runs a program on the host under a seccomp filter that
 * refuses one system call, as a container's profile could (NativeModeTest). With "listener" for NUMBER,
 * the filter refuses nothing, but has the one listener that a process may have, as on WSL2. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int count, char **arguments) {
    if (count < 3) return 2;
    int listen = !strcmp(arguments[1], "listener");
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, listen ? -1 : atoi(arguments[1]), 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    int listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, listen ? SECCOMP_FILTER_FLAG_NEW_LISTENER : 0, &filter);
    /* The copy stays open in the program. */
    if (listener >= 0 && (!listen || dup(listener) >= 0)) {
        execvp(arguments[2], arguments + 2);
    }
    perror("without-call");
    return 1;
}
