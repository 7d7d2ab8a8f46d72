/*
 * The stream to the host through the VirtIO GPU: a context of Queztl's capability set, and a blob
 * of this process's memory that the host reads and writes in place (docs/inside/screen.md).
 *
 * The requests are those of Linux's drm.h and virtgpu_drm.h, which not every system has.
 */
#include "driver.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#define CAPABILITY_SET 29
#define WINDOW_BYTES (1 << 20)

struct version {
    int numbers[3];
    size_t name_bytes;
    char *name;
    size_t other_texts[4];
};
struct context {
    uint64_t count;
    const uint64_t *parameters;
};
struct blob {
    uint32_t memory, flags, handle, resource;
    uint64_t bytes, for_host_memory[3];
};
struct map {
    uint64_t offset;
    uint32_t handle, padding;
};
struct submit {
    uint32_t flags, bytes;
    const uint32_t *command, *handles;
    uint32_t handle_count, fence, ring, padding;
};
struct wait {
    uint32_t handle, flags;
};

#define GET_VERSION _IOWR('d', 0x00, struct version)
#define MAP _IOWR('d', 0x41, struct map)
#define SUBMIT _IOWR('d', 0x42, struct submit)
#define WAIT _IOWR('d', 0x48, struct wait)
#define CREATE_BLOB _IOWR('d', 0x4a, struct blob)
#define CREATE_CONTEXT _IOWR('d', 0x4b, struct context)

enum { PARAMETER_CAPABILITY_SET = 1, PARAMETER_RINGS = 2 };
enum { IN_GUEST_MEMORY = 1, MAPPABLE = 1, ON_RING = 4 };

static struct window {
    volatile int64_t result;
    char padding[56];
    char data[WINDOW_BYTES - 64];
} *window;

static int device;
static uint32_t handle;

/* The part of the window's data that is a reply, and has not been taken. */
static size_t reply_start, reply_end;

/* A wait for a kernel that runs for more than 15 seconds fails with EBUSY. */
static int control(unsigned long request, void *arguments)
{
    int failed;
    do failed = ioctl(device, request, arguments);
    while (failed && (errno == EINTR || errno == EAGAIN || (errno == EBUSY && request == WAIT)));
    return !failed;
}

/* Sends the first bytes of the window, and then waits for some of the reply if asked to. */
static int exchange(size_t send, int receive)
{
    uint32_t command[] = {send, receive ? sizeof window->data : 0};
    /* With a ring of its own, the screen's later fences do not signal this one. */
    struct submit submit = {.flags = ON_RING, .bytes = sizeof command, .command = command,
                            .handles = &handle, .handle_count = 1};
    window->result = -1;
    if (!control(SUBMIT, &submit) || !control(WAIT, &(struct wait){.handle = handle})) return 0;
    int64_t result = window->result;
    reply_start = 0;
    reply_end = result < 0 ? 0 : result;
    return result >= 0;
}

static int open_context(void)
{
    char name[16] = {0};
    struct version version = {.name_bytes = sizeof name - 1, .name = name};
    uint64_t parameters[] = {PARAMETER_CAPABILITY_SET, CAPABILITY_SET, PARAMETER_RINGS, 1};
    struct blob blob = {.memory = IN_GUEST_MEMORY, .flags = MAPPABLE, .bytes = WINDOW_BYTES};
    if (!control(GET_VERSION, &version) || strcmp(name, "virtio_gpu") ||
        !control(CREATE_CONTEXT, &(struct context){2, parameters}) || !control(CREATE_BLOB, &blob))
        return 0;
    struct map map = {.handle = handle = blob.handle};
    if (!control(MAP, &map)) return 0;
    window = mmap(NULL, WINDOW_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, device, map.offset);
    if (window == MAP_FAILED) return 0;
    /* The kernel does not report whether the host has accepted the context. */
    if (exchange(0, 0)) return 1;
    munmap(window, WINDOW_BYTES);
    return 0;
}

int drm_open(void)
{
    for (char last = '8'; last <= '9'; last++) {
        char path[] = "/dev/dri/renderD128";
        path[sizeof path - 2] = last;
        device = open(path, O_RDWR | O_CLOEXEC);
        if (device < 0) continue;
        if (open_context()) return 1;
        close(device);
    }
    return 0;
}

/* Appends to the bytes that are `filled`, and sends the window whenever it has no more room. */
static int append(size_t *filled, const char *from, size_t bytes)
{
    while (bytes) {
        if (*filled == sizeof window->data) {
            if (!exchange(*filled, 0)) return 0;
            *filled = 0;
        }
        size_t room = sizeof window->data - *filled, count = bytes < room ? bytes : room;
        memcpy(window->data + *filled, from, count);
        *filled += count, from += count, bytes -= count;
    }
    return 1;
}

int drm_send(const void *fields, size_t field_bytes, const void *data, size_t data_bytes)
{
    size_t filled = 0;
    return append(&filled, fields, field_bytes) && append(&filled, data, data_bytes) &&
           exchange(filled, 1);
}

int drm_receive(void *to, size_t bytes)
{
    while (bytes) {
        if (reply_start == reply_end && !exchange(0, 1)) return 0;
        size_t left = reply_end - reply_start, count = bytes < left ? bytes : left;
        memcpy(to, window->data + reply_start, count);
        reply_start += count, to = (char *)to + count, bytes -= count;
    }
    return 1;
}
