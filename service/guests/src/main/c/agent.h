/* Parts of Queztl's agent in the guest; docs/inside/agent.md has the protocol. */
#ifndef AGENT_H
#define AGENT_H

#include "linux.h"

/* Frames: session[4], length[3], kind[1], then so many bytes; numbers are little-endian. */
enum from_host {
    HOST_HELLO = 1,
    START, /* flags[4], rows[2], columns[2], then strings with their NULs: user and settings if flagged, folder, variables, an empty one, words */
    INPUT,
    END_OF_INPUT,
    SIGNAL,      /* number[4], and anything[4] if it is for the program alone */
    RESIZE,      /* rows[2], columns[2] */
    ROOM,        /* stream[4], bytes[4]: the host takes so many more */
    READER_GONE, /* stream[4] */
    FAREWELL,    /* the end of the main command was heard */
    RESTORED,    /* nanoseconds[8] since 1970, then random bytes: the VM goes on from a snapshot */
    FREEZE,      /* one of enum freezer[4] */
};

enum freezer {
    THAWED,
    FROZEN,
    SUSPENDED, /* frozen, and new programs stay outside the cgroup */
};

enum from_guest {
    GUEST_HELLO = 1,
    OUTPUT,
    ERRORS,
    CONSUMED, /* bytes[8] of the input that the program has read since its start */
    ENDED,    /* status[4], bytes[8] as above */
    FREEZE_DONE, /* success[1] */
};

#define HEADER 8
#define MAX_FRAME (256 * 1024)
#define HELLO "queztl agent 2\n" /* 16 bytes with the NUL */

/* Session 0 is the command that the agent was started for. */
#define MAIN 0

#define WITH_TERMINAL 1
#define WITHOUT_INPUT 2
#define WITH_USER 4
#define WITH_SETTINGS 8

#define CANNOT_RUN 126
#define NOT_FOUND 127

#define MAX_GROUPS (64 + 256) /* of the user, and further ones */

/* Whom a program runs as; groups is null for the agent's own user. */
struct user {
    int uid, gid, count;
    int groups[MAX_GROUPS];
};

struct program {
    char *const *words;
    char *const *variables;
    const char *folder; /* null or empty: the agent's own */
    const struct user *user;
    const char *settings; /* null for none; each is a letter, a value and a comma */
};

/* agent.c: drops the last newline; returns the bytes read, or -1. */
long read_file(const char *path, char *text, size_t bytes);

/* run.c: replaces this process by the program, or says on standard error why not and exits. */
void become(const struct program *program) __attribute__((noreturn));
char *search_path(char *const *variables);

/* settings.c */
int apply_settings(const struct program *program); /* and its user; false if the kernel refuses */
const char *next_setting(const char **at, char kind);
int has_setting(const char *settings, char kind);
uint64_t read_number(const char **text); /* and a colon behind it */

/* report.c */
void say(const char *text);
const char *decimal(int number);
void report_start(void); /* before the execve that the host is to hear of */
void watch_start(void); /* after that, in a parent of the process that makes the execve */
void fork_watcher(void); /* or in that process, if it has no such parent */
void give_up(int status) __attribute__((noreturn)); /* for the reason that was said */

/* container.c */
#define STOPPING "/dev/.queztl/stopping"
int command_process(void); /* as the guest's init sees it; 0 before it exists, -1 if this is no container */
void create_container(const char *settings); /* returns in its process 1; the caller stays as the keeper */
long fork_into_container(int keeper); /* -1 for a keeper that is no child; a plain fork in other guests */
long fork_beside_container(int keeper); /* once it exists; the child outlives it */
void leave_container_pids(void); /* later children are in this process's PID namespace again */
int watch_container(int with_mounts); /* for such a child: a pidfd of process 1; -ESRCH after its end */
void signal_command(int keeper, int number);
int set_freezer(enum freezer state); /* false if there is no container */
void write_file(const char *path, const char *text, size_t bytes);

/* linger.c */
long millis(void);
long patience_millis(void); /* for a peer that takes none of an ended command's data */
void await_connections(void);
void delay_end(void); /* await_relays_end waits for this process */
void await_relays_end(void);

/* tables.c */
void read_tcp_tables(int (*take)(const char *line, int family)); /* false skips the rest of a table */
const char *column(const char *line, int index);
uint32_t hexadecimal(const char **at, int digits);

/* address.c */
void set_address(const char *settings);

/* names.c */
void set_names(const char *settings);

/* memory.c, for the keeper */
void prepare_memory(const char *settings); /* before the command starts */
void watch_memory(int signals); /* handles one event; returns early if that descriptor is readable */
void report_kills(void);

/* init.c */
#define ALL_SIGNALS (~0UL)
#define INIT_PROGRAM "/dev/.queztl/docker-init"
uint64_t block_signals(uint64_t mask); /* returns the previous mask */
void handle_signal(int number, void (*handler)(int), unsigned long flags);
void accept_fatal_signals(void);
int exit_status(int wait_status);
void start_init(char *const *variables); /* returns in its child */
int serve_as_init(int command);

/* attributes.c: false if not all could be set. */
int set_attributes(const char *folder, long at);
int add_capabilities(void); /* false if a stream fails */

/* events.c: these return the exit status. */
int replay_changes(const char *tag);
int refresh_files(const char *tag);
/* Whether a test holds for an entry of a folder whose name is a number. */
int any_numbered(int parent, const char *path, int (*test)(int folder, const char *name));

/* fill.c: of a folder itself, or of all files below it; returns the exit status. */
int copy_attributes(const char *source, const char *target, int below);

/* clock.c: false if the host's date cannot be read. */
int set_date(void);

/* search.c: returns the exit status. */
int search_memory(char **texts, int count);

/* freeze.c: returns the exit status. */
int freeze_file_systems(void);

/* relay.c */
int relay(char **paths, int count); /* of Unix sockets at these paths; without any, of TCP ports */
void await_relays(const char *settings); /* those that the settings name */

/* session.c */
#define TO_MEASURE -2
struct reader;
/*
 * Reads from a pipe into the payload, or closes it if most is 0. If *left is TO_MEASURE, it becomes what the pipe held before.
 * After -EINPROGRESS, SIGCHLD says when to call again with the same *held, for the result.
 */
long call_pipe(struct reader **held, int file, long most, long *left);

void port_opened(int port);
void join_other_command(void); /* programs join a container whose command has another agent */
int session_start(uint32_t id, int flags, int rows, int columns, const struct program *program);
void session_frame(uint32_t id, int kind, unsigned char *data, size_t bytes);
int session_serve(void); /* true once the main command has ended */
int session_wait(int signals);
void send_frame(uint32_t id, int kind, size_t bytes);
int main_status(void);

/* Where the payload of the next frame to the host goes. */
extern unsigned char *const payload;

#endif
