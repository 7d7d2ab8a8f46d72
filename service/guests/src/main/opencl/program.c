/* Programs. The host compiles them, and asks for the files that they include. */
#include "driver.h"

#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#define FILES_NEEDED 1
#define MOST_ROUNDS 64
#define MOST_FILE_BYTES (32 << 20)

/* Where the host looks first for the headers of clCompileProgram. */
#define HEADER_FOLDER "/.queztl-headers/"

/* The start of a program's binary. */
struct binary_header {
    char magic[4];
    uint32_t version, format, type, checksum;
};

#define NOTIFY void (*notify)(cl_program, void *), void *user

static cl_program_binary_type binary_type(const void *binary, size_t size)
{
    struct binary_header header;
    if (size < sizeof header) return CL_PROGRAM_BINARY_TYPE_NONE;
    memcpy(&header, binary, sizeof header);
    return memcmp(header.magic, "QCLB", 4) || header.version != 1 ? CL_PROGRAM_BINARY_TYPE_NONE
                                                                  : header.type;
}

static cl_program_binary_type type_of(cl_program program)
{
    return binary_type(program->binary.data, program->binary.size);
}

static void unload(cl_program program)
{
    if (program->handle) {
        struct bytes fields = request(UNLOAD);
        put32(&fields, program->handle);
        ask(&fields, NULL);
    }
    while (program->count) free(program->functions[--program->count].parameters);
    free(program->functions);
    program->functions = NULL;
    program->handle = 0;
    clear(&program->description);
}

static void destroy_program(void *self)
{
    cl_program program = self;
    unload(program);
    clear(&program->binary);
    free(program->source);
    free(program->options);
    free(program->log);
    drop(program->context);
}

static cl_program create_program(cl_context context)
{
    cl_program program = create(PROGRAM, sizeof *program, destroy_program);
    if (!program) return NULL;
    program->context = use(context);
    program->status = CL_BUILD_NONE;
    return program;
}

cl_program clCreateProgramWithSource(cl_context context, cl_uint count, const char **strings,
                                     const size_t *lengths, cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    NEED(count && strings, CL_INVALID_VALUE);
    for (cl_uint i = 0; i < count; i++) NEED(strings[i], CL_INVALID_VALUE);
    cl_program program = create_program(context);
    NEED(program, CL_OUT_OF_HOST_MEMORY);
    struct bytes text = {0};
    for (cl_uint i = 0; i < count; i++)
        put(&text, strings[i], strnlen(strings[i], lengths && lengths[i] ? lengths[i] : SSIZE_MAX));
    put(&text, "", 1);
    program->source = text.data;
    return finish(program, text.failed ? CL_OUT_OF_HOST_MEMORY : CL_SUCCESS, error);
}

cl_program clCreateProgramWithBinary(cl_context context, cl_uint count, const cl_device_id *devices,
                                     const size_t *lengths, const unsigned char **binaries,
                                     cl_int *statuses, cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    NEED(count && devices && lengths && binaries, CL_INVALID_VALUE);
    NEED(count == 1 && !check_devices(count, devices), CL_INVALID_DEVICE);
    cl_int status = !*lengths || !*binaries             ? CL_INVALID_VALUE
                    : !binary_type(*binaries, *lengths) ? CL_INVALID_BINARY
                                                        : CL_SUCCESS;
    if (statuses) *statuses = status;
    NEED(!status, status);
    cl_program program = create_program(context);
    NEED(program, CL_OUT_OF_HOST_MEMORY);
    put(&program->binary, *binaries, *lengths);
    return finish(program, program->binary.failed ? CL_OUT_OF_HOST_MEMORY : CL_SUCCESS, error);
}

static void add_log(cl_program program, const char *text)
{
    size_t before = program->log ? strlen(program->log) : 0;
    char *longer = realloc(program->log, before + strlen(text) + 1);
    if (longer) strcpy((program->log = longer) + before, text);
}

/* Takes the log and the binary from a reply to COMPILE or LINK. */
static cl_int take_result(cl_program program, cl_int status, struct bytes *reply)
{
    add_log(program, get_text(reply));
    if (!status) {
        size_t size;
        const char *binary = get_block(reply, &size);
        clear(&program->binary);
        put(&program->binary, binary, size);
        if (program->binary.failed) status = CL_OUT_OF_HOST_MEMORY;
    }
    clear(reply);
    return status;
}

static void put_file(struct bytes *files, const char *path)
{
    struct bytes content = {0};
    char piece[4096];
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t size = -1;
    while (file >= 0 && (size = read(file, piece, sizeof piece)) > 0 && !content.failed &&
           content.size < MOST_FILE_BYTES)
        put(&content, piece, size);
    if (file >= 0) close(file);
    put_text(files, path);
    put32(files, size == 0);
    put_block(files, content.data, size == 0 ? content.size : 0);
    clear(&content);
}

static cl_int compile(cl_program program, cl_uint count, const cl_program *headers, const char **names)
{
    struct bytes files = {0}, reply = {0};
    for (cl_uint i = 0; i < count; i++) {
        put32(&files, strlen(HEADER_FOLDER) + strlen(names[i]));
        put(&files, HEADER_FOLDER, strlen(HEADER_FOLDER));
        put(&files, names[i], strlen(names[i]));
        put32(&files, 1);
        put_text(&files, headers[i]->source);
    }
    char folder[PATH_MAX];
    if (!getcwd(folder, sizeof folder)) strcpy(folder, "/");
    cl_int status = FILES_NEEDED;
    for (int round = 0; status == FILES_NEEDED && round < MOST_ROUNDS; round++) {
        for (uint32_t left = get32(&reply); left && !reply.failed; left--, count++)
            put_file(&files, get_text(&reply));
        clear(&reply);
        struct bytes fields = request(COMPILE);
        put_text(&fields, program->options);
        put_text(&fields, folder);
        put_text(&fields, program->source);
        put32(&fields, count);
        put(&fields, files.data, files.size);
        fields.failed |= files.failed;
        status = ask(&fields, &reply);
    }
    clear(&files);
    if (status == FILES_NEEDED) {
        clear(&reply);
        add_log(program, "error: #include is nested too deeply\n");
        status = CL_BUILD_PROGRAM_FAILURE;
    }
    return take_result(program, status, &reply);
}

static cl_int link_binaries(cl_program program, const char *options, cl_uint count,
                            const cl_program *inputs)
{
    struct bytes fields = request(LINK), reply = {0};
    put_text(&fields, options);
    put32(&fields, count);
    for (cl_uint i = 0; i < count; i++)
        put_block(&fields, inputs[i]->binary.data, inputs[i]->binary.size);
    return take_result(program, ask(&fields, &reply), &reply);
}

static cl_int read_function(struct function *function, struct bytes *from)
{
    function->name = get_text(from);
    for (int i = 0; i < 3; i++) function->required[i] = get32(from);
    function->most_items = get32(from);
    function->local_bytes = get64(from);
    function->private_bytes = get64(from);
    function->count = get32(from);
    function->parameters = calloc(function->count + 1ul, sizeof *function->parameters);
    REQUIRE(function->parameters, CL_OUT_OF_HOST_MEMORY);
    for (cl_uint i = 0; i < function->count; i++) {
        struct parameter *parameter = &function->parameters[i];
        parameter->space = get32(from);
        parameter->size = get32(from);
        parameter->name = get_text(from);
        parameter->type = get_text(from);
        parameter->qualifiers = get32(from);
    }
    return from->failed ? CL_OUT_OF_RESOURCES : CL_SUCCESS;
}

static cl_int load(cl_program program)
{
    struct bytes fields = request(LOAD), *reply = &program->description;
    put_block(&fields, program->binary.data, program->binary.size);
    cl_int status = ask(&fields, reply);
    add_log(program, get_text(reply));
    TRY(status);
    program->handle = get32(reply);
    cl_uint count = get32(reply);
    program->functions = calloc(count + 1ul, sizeof *program->functions);
    REQUIRE(program->functions, CL_OUT_OF_HOST_MEMORY);
    while (program->count < count) TRY(read_function(&program->functions[program->count++], reply));
    return CL_SUCCESS;
}

cl_int require_executable(cl_program program)
{
    /* Programs expect that a binary of an executable needs no build. */
    if (program->status == CL_BUILD_NONE && !program->handle &&
        type_of(program) == CL_PROGRAM_BINARY_TYPE_EXECUTABLE && load(program))
        unload(program);
    return program->handle ? CL_SUCCESS : CL_INVALID_PROGRAM_EXECUTABLE;
}

static cl_int begin_build(cl_program program, cl_uint count, const cl_device_id *devices,
                          const char *options, NOTIFY)
{
    REQUIRE(is(program, PROGRAM), CL_INVALID_PROGRAM);
    REQUIRE(notify || !user, CL_INVALID_VALUE);
    TRY(check_devices(count, devices));
    REQUIRE(!program->kernels, CL_INVALID_OPERATION);
    unload(program);
    if (program->source) clear(&program->binary);
    free(program->log);
    free(program->options);
    program->log = NULL;
    program->options = strdup(options ? options : "");
    return program->options ? CL_SUCCESS : CL_OUT_OF_HOST_MEMORY;
}

/* The host reports failures with the codes of clBuildProgram. */
static cl_int end_build(cl_program program, cl_int status, cl_int failure, cl_int bad_options, NOTIFY)
{
    program->status = status ? CL_BUILD_ERROR : CL_BUILD_SUCCESS;
    if (status) unload(program);
    if (notify) notify(program, user);
    return status == CL_BUILD_PROGRAM_FAILURE ? failure
           : status == CL_INVALID_BUILD_OPTIONS ? bad_options : status;
}

cl_int clBuildProgram(cl_program program, cl_uint count, const cl_device_id *devices,
                      const char *options, NOTIFY)
{
    LOCKED;
    TRY(begin_build(program, count, devices, options, notify, user));
    cl_int status = program->source ? compile(program, 0, NULL, NULL) : CL_SUCCESS;
    if (!status && type_of(program) != CL_PROGRAM_BINARY_TYPE_EXECUTABLE)
        status = link_binaries(program, "", 1, &program);
    if (!status) status = load(program);
    return end_build(program, status, CL_BUILD_PROGRAM_FAILURE, CL_INVALID_BUILD_OPTIONS, notify, user);
}

cl_int clCompileProgram(cl_program program, cl_uint count, const cl_device_id *devices,
                        const char *options, cl_uint header_count, const cl_program *headers,
                        const char **names, NOTIFY)
{
    LOCKED;
    REQUIRE(is(program, PROGRAM), CL_INVALID_PROGRAM);
    REQUIRE(!header_count == !headers && !header_count == !names, CL_INVALID_VALUE);
    for (cl_uint i = 0; i < header_count; i++)
        REQUIRE(is(headers[i], PROGRAM) && headers[i]->source && names[i], CL_INVALID_VALUE);
    REQUIRE(program->source, CL_INVALID_OPERATION);
    TRY(begin_build(program, count, devices, options, notify, user));
    return end_build(program, compile(program, header_count, headers, names),
                     CL_COMPILE_PROGRAM_FAILURE, CL_INVALID_COMPILER_OPTIONS, notify, user);
}

cl_program clLinkProgram(cl_context context, cl_uint count, const cl_device_id *devices,
                         const char *options, cl_uint input_count, const cl_program *inputs, NOTIFY,
                         cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    NEED(input_count && inputs, CL_INVALID_VALUE);
    for (cl_uint i = 0; i < input_count; i++) {
        NEED(is(inputs[i], PROGRAM), CL_INVALID_PROGRAM);
        NEED(type_of(inputs[i]) == CL_PROGRAM_BINARY_TYPE_COMPILED_OBJECT ||
                 type_of(inputs[i]) == CL_PROGRAM_BINARY_TYPE_LIBRARY,
             CL_INVALID_OPERATION);
    }
    cl_program program = create_program(context);
    NEED(program, CL_OUT_OF_HOST_MEMORY);
    cl_int status = begin_build(program, count, devices, options, notify, user);
    if (status) return finish(program, status, error);
    status = link_binaries(program, program->options, input_count, inputs);
    if (!status && type_of(program) == CL_PROGRAM_BINARY_TYPE_EXECUTABLE) status = load(program);
    status = end_build(program, status, CL_LINK_PROGRAM_FAILURE, CL_INVALID_LINKER_OPTIONS, notify, user);
    if (status != CL_LINK_PROGRAM_FAILURE) return finish(program, status, error);
    /* The caller can read its log. */
    finish(NULL, status, error);
    return program;
}

cl_int clRetainProgram(cl_program it) { return retain(it, PROGRAM, CL_INVALID_PROGRAM); }
cl_int clReleaseProgram(cl_program it) { return release(it, PROGRAM, CL_INVALID_PROGRAM); }

static cl_int answer_names(cl_program program, QUERY)
{
    struct bytes names = {0};
    for (cl_uint i = 0; i < program->count; i++) {
        put(&names, ";", i > 0);
        put(&names, program->functions[i].name, strlen(program->functions[i].name));
    }
    put(&names, "", 1);
    cl_int status =
        names.failed ? CL_OUT_OF_HOST_MEMORY : answer(names.data, names.size, room, out, needed);
    clear(&names);
    return status;
}

cl_int clGetProgramInfo(cl_program program, cl_program_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(program, PROGRAM), CL_INVALID_PROGRAM);
    switch (name) {
    case CL_PROGRAM_REFERENCE_COUNT: ANSWER(cl_uint, program->object.references);
    case CL_PROGRAM_CONTEXT: ANSWER(cl_context, program->context);
    case CL_PROGRAM_NUM_DEVICES: ANSWER(cl_uint, 1);
    case CL_PROGRAM_DEVICES: ANSWER(cl_device_id, &the_device);
    case CL_PROGRAM_SOURCE: ANSWER_TEXT(program->source ? program->source : "");
    case CL_PROGRAM_BINARY_SIZES: ANSWER(size_t, program->binary.size);
    case CL_PROGRAM_BINARIES:
        REQUIRE(!out || room >= sizeof(void *), CL_INVALID_VALUE);
        if (needed) *needed = sizeof(void *);
        return answer(program->binary.data, program->binary.size, SIZE_MAX,
                      out ? *(void **)out : NULL, NULL);
    case CL_PROGRAM_NUM_KERNELS:
        REQUIRE(program->handle, CL_INVALID_PROGRAM_EXECUTABLE);
        ANSWER(size_t, program->count);
    case CL_PROGRAM_KERNEL_NAMES:
        REQUIRE(program->handle, CL_INVALID_PROGRAM_EXECUTABLE);
        return answer_names(program, room, out, needed);
    default: return CL_INVALID_VALUE;
    }
}

cl_int clGetProgramBuildInfo(cl_program program, cl_device_id device, cl_program_build_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(program, PROGRAM), CL_INVALID_PROGRAM);
    REQUIRE(device == &the_device, CL_INVALID_DEVICE);
    switch (name) {
    case CL_PROGRAM_BUILD_STATUS: ANSWER(cl_build_status, program->status);
    case CL_PROGRAM_BUILD_OPTIONS: ANSWER_TEXT(program->options ? program->options : "");
    case CL_PROGRAM_BUILD_LOG: ANSWER_TEXT(program->log ? program->log : "");
    case CL_PROGRAM_BINARY_TYPE: ANSWER(cl_program_binary_type, type_of(program));
    default: return CL_INVALID_VALUE;
    }
}
