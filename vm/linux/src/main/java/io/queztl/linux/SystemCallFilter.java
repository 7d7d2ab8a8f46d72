package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;

/**
 * Denies this process the system calls that a JVM running a VM never needs, and the privileges that
 * programs gain from set-user-ID bits. This reduces the kernel's attack surface after an escape
 * from a guest (seccomp(2), Linux Documentation/userspace-api/seccomp_filter.rst).
 *
 * <p>Calls not listed here are refused, including those that newer kernels add. They appear to be
 * unimplemented, so the C library falls back to older ones.
 */
public final class SystemCallFilter {
    /** By their numbers on x86-64. */
    private static final String ALLOWED =
            """
            read=0 write=1 open=2 close=3 stat=4 fstat=5 lstat=6 poll=7 lseek=8 pread64=17
            pwrite64=18 readv=19 writev=20 access=21 select=23 sendfile=40 fcntl=72 flock=73
            fsync=74 fdatasync=75 truncate=76 ftruncate=77 getdents=78 getcwd=79 chdir=80 fchdir=81
            rename=82 mkdir=83 rmdir=84 creat=85 link=86 unlink=87 symlink=88 readlink=89 chmod=90
            fchmod=91 chown=92 fchown=93 lchown=94 umask=95 utime=132 statfs=137 fstatfs=138
            readahead=187 setxattr=188 lsetxattr=189 fsetxattr=190 getxattr=191 lgetxattr=192
            fgetxattr=193 listxattr=194 llistxattr=195 flistxattr=196 removexattr=197
            lremovexattr=198 fremovexattr=199 getdents64=217 fadvise64=221 utimes=235 openat=257
            mkdirat=258 fchownat=260 futimesat=261 newfstatat=262 unlinkat=263 renameat=264
            linkat=265 symlinkat=266 readlinkat=267 fchmodat=268 faccessat=269 pselect6=270
            ppoll=271 splice=275 tee=276 sync_file_range=277 utimensat=280 fallocate=285 preadv=295
            pwritev=296 syncfs=306 renameat2=316 copy_file_range=326 preadv2=327 pwritev2=328
            statx=332 openat2=437 faccessat2=439 fchmodat2=452

            ioctl=16 pipe=22 dup=32 dup2=33 epoll_create=213 epoll_wait=232 epoll_ctl=233
            inotify_init=253 inotify_add_watch=254 inotify_rm_watch=255 epoll_pwait=281
            timerfd_create=283 eventfd=284 timerfd_settime=286 timerfd_gettime=287 eventfd2=290
            epoll_create1=291 dup3=292 pipe2=293 inotify_init1=294 close_range=436 epoll_pwait2=441

            socket=41 connect=42 accept=43 sendto=44 recvfrom=45 sendmsg=46 recvmsg=47 shutdown=48
            bind=49 listen=50 getsockname=51 getpeername=52 socketpair=53 setsockopt=54
            getsockopt=55 accept4=288 recvmmsg=299 sendmmsg=307

            mmap=9 mprotect=10 munmap=11 brk=12 mremap=25 msync=26 mincore=27 madvise=28 mlock=149
            munlock=150 mlockall=151 munlockall=152 memfd_create=319 mlock2=325 pkey_mprotect=329
            pkey_alloc=330 pkey_free=331

            rt_sigaction=13 rt_sigprocmask=14 rt_sigreturn=15 sched_yield=24 pause=34 nanosleep=35
            getitimer=36 alarm=37 setitimer=38 exit=60 wait4=61 kill=62 rt_sigpending=127
            rt_sigtimedwait=128 rt_sigqueueinfo=129 rt_sigsuspend=130 sigaltstack=131
            getpriority=140 setpriority=141 sched_setparam=142 sched_getparam=143
            sched_setscheduler=144 sched_getscheduler=145 sched_get_priority_max=146
            sched_get_priority_min=147 sched_rr_get_interval=148 tkill=200 futex=202
            sched_setaffinity=203 sched_getaffinity=204 set_tid_address=218 restart_syscall=219
            timer_create=222 timer_settime=223 timer_gettime=224 timer_getoverrun=225
            timer_delete=226 clock_nanosleep=230 exit_group=231 tgkill=234 waitid=247
            set_robust_list=273 get_robust_list=274 membarrier=324 rseq=334

            getpid=39 uname=63 gettimeofday=96 getrlimit=97 getrusage=98 sysinfo=99 times=100
            getuid=102 getgid=104 geteuid=107 getegid=108 getppid=110 getpgrp=111 setsid=112
            getgroups=115 getresuid=118 getresgid=120 getpgid=121 getsid=124 capget=125 prctl=157
            arch_prctl=158 setrlimit=160 gettid=186 time=201 clock_gettime=228 clock_getres=229
            prlimit64=302 getcpu=309 seccomp=317 getrandom=318 landlock_create_ruleset=444
            landlock_add_rule=445 landlock_restrict_self=446
            """;

    private static final int X86_64 = 0xc000_003e;

    /** Allowed for threads, and for nothing that has its own view of the system. */
    private static final int CLONE = 56;

    private static final int CLONE_NEW = 0x7e02_0000;

    /** The first call that came after those which every C library expects. */
    private static final int RECENT = 424;

    // struct seccomp_data
    private static final int NUMBER = 0, ARCHITECTURE = 4, FIRST_ARGUMENT = 16;
    private static final int LOAD = 0x20, EQUAL = 0x15, GREATER = 0x25, AT_LEAST = 0x35;
    private static final int ANY_BIT = 0x45, RETURN = 0x06;
    private static final int ALLOW = 0x7fff_0000, REFUSE = 0x5_0000, EPERM = 1, ENOSYS = 38;

    private static final int SET_NO_NEW_PRIVILEGES = 38;
    private static final int SECCOMP = 317, SET_MODE_FILTER = 1, ALL_THREADS = 1;

    private SystemCallFilter() {}

    /**
     * An instruction of the kernel's packet filter: what to do, jumps if so and if not, operand.
     */
    private record Instruction(int code, int yes, int no, int operand) {}

    /**
     * Begins, for all threads and for good.
     *
     * @return false where only the privileges could be given up: on hosts that are not x86-64, or
     *     whose kernel has no such filters
     * @throws LinuxException if the kernel does not even do that
     */
    public static boolean begin() {
        return install(Set.of(), "", ALL_THREADS);
    }

    /**
     * Like {@link #begin}, for the calling thread and what it starts.
     *
     * @param added numbers of further calls to allow
     * @param removed a pattern for the names of calls to refuse after all
     */
    static boolean beginForThread(Set<Integer> added, String removed) {
        return install(added, removed, 0);
    }

    private static boolean install(Set<Integer> added, String removed, int flags) {
        LibcFunction.variadic("prctl").call(SET_NO_NEW_PRIVILEGES, 1);
        String processor = System.getProperty("os.arch", "").toLowerCase(Locale.ROOT);
        if (!processor.equals("amd64") && !processor.equals("x86_64")) {
            return false;
        }
        List<Instruction> program = program(added, removed);
        try (Arena local = Arena.ofConfined()) {
            MemorySegment code = local.allocate(8L * program.size(), 8);
            long at = 0;
            for (Instruction i : program) {
                code.set(JAVA_SHORT, at, (short) i.code);
                code.set(JAVA_BYTE, at + 2, (byte) i.yes);
                code.set(JAVA_BYTE, at + 3, (byte) i.no);
                code.set(JAVA_INT, at + 4, i.operand);
                at += 8;
            }
            return load(code, flags, local);
        }
    }

    /**
     * Adds a filter for all threads, after {@link #begin}; returns whether the kernel has accepted
     * it.
     */
    static boolean add(byte[] program) {
        try (Arena local = Arena.ofConfined()) {
            return load(local.allocateFrom(JAVA_BYTE, program), ALL_THREADS, local);
        }
    }

    private static boolean load(MemorySegment code, int flags, Arena local) {
        MemorySegment all = local.allocate(16, 8);
        all.set(JAVA_SHORT, 0, (short) (code.byteSize() / FilterRules.INSTRUCTION_BYTES));
        all.set(JAVA_LONG, 8, code.address());
        return LibcFunction.variadic("syscall").once(SECCOMP, SET_MODE_FILTER, flags, all.address())
                == 0;
    }

    private static List<Instruction> program(Set<Integer> added, String removed) {
        List<Instruction> p = new ArrayList<>();
        p.add(new Instruction(LOAD, 0, 0, ARCHITECTURE));
        p.add(new Instruction(EQUAL, 1, 0, X86_64));
        p.add(new Instruction(RETURN, 0, 0, REFUSE | ENOSYS));
        p.add(new Instruction(LOAD, 0, 0, NUMBER));
        p.add(new Instruction(EQUAL, 0, 4, CLONE));
        p.add(new Instruction(LOAD, 0, 0, FIRST_ARGUMENT));
        p.add(new Instruction(ANY_BIT, 0, 1, CLONE_NEW));
        p.add(new Instruction(RETURN, 0, 0, REFUSE | EPERM));
        p.add(new Instruction(RETURN, 0, 0, ALLOW));
        TreeSet<Integer> numbers = new TreeSet<>(added);
        for (String word : ALLOWED.split("\\s+")) {
            int equals = word.indexOf('=');
            if (removed.isEmpty() || !word.substring(0, equals).matches(removed)) {
                numbers.add(Integer.parseInt(word, equals + 1, word.length(), 10));
            }
        }
        // Runs of numbers, in order: the first that does not end below the call's decides.
        while (!numbers.isEmpty()) {
            int first = numbers.removeFirst();
            int last = first;
            while (numbers.remove(last + 1)) {
                last++;
            }
            p.add(new Instruction(GREATER, 2, 0, last));
            p.add(new Instruction(AT_LEAST, 0, 1, first));
            p.add(new Instruction(RETURN, 0, 0, ALLOW));
        }
        p.add(new Instruction(AT_LEAST, 0, 1, RECENT));
        p.add(new Instruction(RETURN, 0, 0, REFUSE | ENOSYS));
        p.add(new Instruction(RETURN, 0, 0, REFUSE | EPERM));
        return p;
    }
}
