/* From a description of a program to the program, or to a sentence about why not. */
#include "agent.h"

static void refuse(const char *path, const char *reason, int status)
{
    say("queztl: '");
    say(path);
    say("' cannot be run: ");
    say(reason);
    say(".\n");
    give_up(status);
}

/* Why a file that is there and may be run is none that the kernel runs. */
static void explain_format(const char *path, char *start, long bytes)
{
    if (bytes > 19 && start[0] == 0x7f && start[1] == 'E' && start[2] == 'L' && start[3] == 'F') {
        int machine = (unsigned char)start[18] | (unsigned char)start[19] << 8;
        if (machine != 62 && machine != 3) {
            refuse(path, machine == 183 ? "it is a program for another CPU, 64-bit Arm"
                                        : "it is a program for another CPU", CANNOT_RUN);
        }
        refuse(path, "it is a damaged program, or one for a kernel with other options", CANNOT_RUN);
    }
    refuse(path, bytes == 0 ? "the file is empty" : "it is neither a program nor a script with #!",
           CANNOT_RUN);
}

/* The file is there, but what it needs to run is not. */
static void explain_interpreter(const char *path, char *start, long bytes)
{
    if (bytes > 2 && start[0] == '#' && start[1] == '!') {
        char *name = start + 2;
        while (*name == ' ' || *name == '\t') name++;
        char *end = name;
        while (*end && *end != ' ' && *end != '\t' && *end != '\n') end++;
        int windows = end > name && end[-1] == '\r';
        end[-windows] = 0;
        say("queztl: '");
        say(path);
        say("' cannot be run: its interpreter '");
        say(name);
        say(windows ? "' is followed by a carriage return; the file has line ends of Windows.\n"
                    : "' is missing.\n");
        give_up(CANNOT_RUN);
    }
    refuse(path, "the dynamic loader that it names is missing (is it for another C library?)",
           CANNOT_RUN);
}

static int is_text(const char *start, long bytes)
{
    for (long i = 0; i < bytes; i++) {
        if (!start[i]) return 0;
    }
    return bytes > 0;
}

static void explain(const char *path, long error, const struct program *program)
{
    char start[256];
    long file = SYS(open, path, O_RDONLY | O_CLOEXEC, 0);
    long bytes = file < 0 ? 0 : SYS(read, file, start, sizeof start - 1);
    start[bytes < 0 ? 0 : bytes] = 0;
    switch (-error) {
    case ENOENT:
        explain_interpreter(path, start, bytes);
        break;
    case ENOEXEC:
        if (is_text(start, bytes)) {
            /* As shells do it. */
            static char *words[8192];
            int n = 1;
            words[0] = "sh";
            words[1] = (char *)path;
            while (n < 8190 && program->words[n]) words[n + 1] = program->words[n], n++;
            if (!program->words[n]) SYS(execve, "/bin/sh", words, program->variables);
        }
        explain_format(path, start, bytes);
        break;
    case EACCES:
        if (SYS(open, path, O_DIRECTORY | O_PATH | O_CLOEXEC, 0) >= 0) {
            refuse(path, "it is a folder", CANNOT_RUN);
        }
        refuse(path, "its permissions do not let this user execute it", CANNOT_RUN);
        break;
    case E2BIG:
        refuse(path, "its arguments and variables are too long", CANNOT_RUN);
        break;
    }
    say("queztl: '");
    say(path);
    say("' cannot be run: error ");
    say(decimal(-error));
    say(" of Linux.\n");
    give_up(CANNOT_RUN);
}

char *search_path(char *const *variables)
{
    for (; variables && *variables; variables++) {
        if (starts(*variables, "PATH=")) return *variables + 5;
    }
    return "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
}

/* Runs the first that there is in the folders of PATH. */
static void search(const char *name, const struct program *program)
{
    static char path[8192], failed[8192];
    long error = 0;
    size_t bytes = length(name);
    for (const char *at = search_path(program->variables);; at++) {
        size_t n = 0;
        while (at[n] && at[n] != ':') n++;
        if (n + bytes + 3 < sizeof path) {
            size_t end = n ? n : 1;
            memcpy(path, n ? at : ".", end);
            path[end] = '/';
            memcpy(path + end + 1, name, bytes + 1);
            long result = SYS(execve, path, program->words, program->variables);
            int there = SYS(access, path, 0) == 0;
            if (there && result != -EACCES) explain(path, result, program);
            /* One that may not be run is passed over for another that may. */
            if (there && !error) {
                error = result;
                memcpy(failed, path, end + bytes + 2);
            }
        }
        at += n;
        if (!*at) break;
    }
    if (error) explain(failed, error, program);
}

static int has_slash(const char *text)
{
    while (*text && *text != '/') text++;
    return *text == '/';
}

void become(const struct program *program)
{
    const char *name = program->words[0];
    int with_init = has_setting(program->settings, 'i');
    set_address(program->settings);
    set_names(program->settings);
    if (has_setting(program->settings, 'r')) report_start();
    if (has_setting(program->settings, 'p')) create_container(program->settings);
    else fork_watcher();
    if (with_init) SYS(symlink, "agent", INIT_PROGRAM);
    await_relays(program->settings);
    if (program->folder && *program->folder && SYS(chdir, program->folder) < 0) {
        refuse(program->folder, "the working folder cannot be entered", CANNOT_RUN);
    }
    if (!apply_settings(program)) {
        refuse(name, "the guest does not let it have its user and capabilities", CANNOT_RUN);
    }
    if (with_init) start_init(program->variables);
    if (has_slash(name)) {
        long error = SYS(execve, name, program->words, program->variables);
        if ((error != -ENOENT && error != -ENOTDIR) || SYS(access, name, 0) == 0) {
            explain(name, error, program);
        }
    } else if (*name) {
        search(name, program);
    }
    say("queztl: there is no program '");
    say(name);
    say("' in the guest.\n");
    give_up(NOT_FOUND);
}
