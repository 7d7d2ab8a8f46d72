/*
 * The guest's OpenCL 1.2 driver, which the ICD loader finds (cl_khr_icd). It keeps OpenCL's
 * objects and checks the arguments; the host has the buffers, compiles and runs kernels
 * (docs/formats/compute.md).
 *
 * The library names no C library as a dependency, and calls only functions that glibc and musl
 * both have with the same types. It starts no thread: a command runs in the call that enqueues it,
 * or in the call that completes the user event that it waits for. One lock guards everything.
 */
#ifndef DRIVER_H
#define DRIVER_H

#define CL_TARGET_OPENCL_VERSION 300
#define CL_USE_DEPRECATED_OPENCL_1_0_APIS
#define CL_USE_DEPRECATED_OPENCL_1_1_APIS
#define CL_USE_DEPRECATED_OPENCL_1_2_APIS
#define CL_USE_DEPRECATED_OPENCL_2_2_APIS
#include <CL/cl_icd.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* ---- objects */

enum kind { PLATFORM = 0x51434c00, DEVICE, CONTEXT, QUEUE, EVENT, BUFFER, PROGRAM, KERNEL };

/* The start of every object; the loader reads the first member. */
struct object {
    const cl_icd_dispatch *dispatch;
    enum kind kind;
    cl_uint references; /* the program's */
    cl_uint uses;       /* the program's, and those of other objects */
    void (*destroy)(void *self);
};

struct _cl_platform_id { struct object object; };
struct _cl_device_id { struct object object; };

struct _cl_context {
    struct object object;
    size_t property_count;
    cl_context_properties properties[5];
};

struct _cl_command_queue {
    struct object object;
    cl_context context;
    cl_command_queue_properties properties;
    cl_event last; /* its newest command that has not run */
};

struct _cl_mem {
    struct object object;
    cl_context context;
    cl_mem_flags flags;
    size_t size;
    char *host; /* with CL_MEM_USE_HOST_PTR */
    uint32_t handle;
    cl_mem parent;
    size_t origin;
    struct mapping *mappings;
    struct destructor *destructors;
};

/* A growing array of bytes that is written at its end and read from its start. */
struct bytes {
    char *data;
    size_t size, room, position;
    int failed; /* memory ran out, or a read passed the end */
};

struct parameter {
    cl_kernel_arg_address_qualifier space;
    uint32_t size;
    const char *name, *type;
    cl_kernel_arg_type_qualifier qualifiers;
};

struct function {
    const char *name;
    size_t required[3], most_items;
    cl_ulong local_bytes, private_bytes;
    cl_uint count;
    struct parameter *parameters;
};

struct _cl_program {
    struct object object;
    cl_context context;
    char *source, *options, *log;
    cl_build_status status;
    struct bytes binary;
    uint32_t handle;          /* 0 until it is loaded */
    struct bytes description; /* holds the names in its functions */
    cl_uint count, kernels;
    struct function *functions;
};

extern const cl_icd_dispatch dispatch;
extern struct _cl_platform_id the_platform;
extern struct _cl_device_id the_device;

void *create(enum kind kind, size_t size, void (*destroy)(void *self));
int is(const void *object, enum kind kind);
void *use(void *object);
void drop(void *object);
cl_int retain(void *object, enum kind kind, cl_int invalid);
cl_int release(void *object, enum kind kind, cl_int invalid);

int lock(void);
void unlock(int *unused);
/* Holds the lock, which a thread may take again from a callback, to the end of the block. */
#define LOCKED __attribute__((cleanup(unlock))) int locked = lock()
/* Waits, without the lock, until another thread has called announce_change. */
void await_change(void);
void announce_change(void);

#define REQUIRE(condition, code) do { if (!(condition)) return code; } while (0)
#define TRY(call) do { cl_int failure = (call); if (failure) return failure; } while (0)

/* For functions that return an object and have a parameter named error. */
void *finish(void *object, cl_int code, cl_int *error);
#define NEED(condition, code) do { if (!(condition)) return finish(NULL, code, error); } while (0)

/* For the functions clGet...Info, whose last parameters are QUERY. */
#define QUERY size_t room, void *out, size_t *needed
cl_int answer(const void *value, size_t size, QUERY);
#define ANSWER(type, value) return answer(&(type){value}, sizeof(type), room, out, needed)
#define ANSWER_TEXT(text) return answer(text, strlen(text) + 1, room, out, needed)

/* ---- the device */

/* A numeric property of the device. */
cl_ulong device_number(cl_device_info name);
cl_int check_devices(cl_uint count, const cl_device_id *devices);

/* ---- programs */

/* Loads a program that was made of a binary, if it is not loaded yet. */
cl_int require_executable(cl_program program);

/* ---- commands */

#define WAIT_LIST cl_uint waits, const cl_event *wait_list, cl_event *event
#define WAITS waits, wait_list, event

/* What a command does; the start of a structure from malloc. */
struct work {
    cl_int (*run)(struct work *self);
    void (*discard)(struct work *self); /* may be null */
    cl_mem buffers[2];                  /* kept alive until it has run */
    cl_ulong nanos;                     /* how long it took on the device, if that is known */
};

/* Without a context, the events must have that of the first. */
cl_int check_waits(cl_context context, cl_uint count, const cl_event *list, cl_int invalid);
/* Takes over the work, which is null for a marker. */
cl_int enqueue(cl_command_queue queue, cl_command_type type, struct work *work, cl_bool blocking,
               WAIT_LIST);

/* ---- messages */

enum operation { HELLO = 1, ALLOCATE, FREE, WRITE, READ, COPY, FILL, COMPILE, LINK, LOAD, UNLOAD, RUN };

void put(struct bytes *to, const void *data, size_t size);
void put32(struct bytes *to, uint32_t value);
void put64(struct bytes *to, uint64_t value);
void put_block(struct bytes *to, const void *data, size_t size);
void put_text(struct bytes *to, const char *text);
uint32_t get32(struct bytes *from);
uint64_t get64(struct bytes *from);
const char *get_block(struct bytes *from, size_t *size);
/* Returns a block that ends with a NUL. */
const char *get_text(struct bytes *from);
void clear(struct bytes *bytes);

/* Starts the fields of a request. */
struct bytes request(enum operation operation);
/* Sends and frees a request, and returns the reply's status. The reply may be null. */
cl_int ask(struct bytes *fields, struct bytes *reply);
/* The same for WRITE, which sends the data, and READ, which receives it. */
cl_int ask_with_data(struct bytes *fields, struct bytes *reply, void *data, size_t size);

/* ---- the transport: a stream to the host. Each returns 0 if it fails. */

int transport_open(void);
/* Sends one whole request; the data may be empty. */
int transport_send(const void *fields, size_t field_bytes, const void *data, size_t data_bytes);
/* Receives exactly the next bytes of the reply. */
int transport_receive(void *to, size_t bytes);

/* The same through the VirtIO GPU. */
int drm_open(void);
int drm_send(const void *fields, size_t field_bytes, const void *data, size_t data_bytes);
int drm_receive(void *to, size_t bytes);

#endif
