/* Kernels, their arguments, and their launch. */
#include "driver.h"

#include <stdio.h>

enum { BUFFER_ARGUMENT, LOCAL_ARGUMENT, VALUE_ARGUMENT };

struct argument {
    struct bytes encoded; /* as RUN has it; empty until it is set */
    size_t local_bytes;
    cl_mem buffer; /* not kept alive by the kernel, as OpenCL has it */
};

struct _cl_kernel {
    struct object object;
    cl_program program;
    const struct function *function;
    struct argument arguments[];
};

struct launch {
    struct work work;
    cl_kernel kernel;
    struct bytes fields;
    cl_mem buffers[];
};

static void destroy_kernel(void *self)
{
    cl_kernel kernel = self;
    for (cl_uint i = 0; i < kernel->function->count; i++) clear(&kernel->arguments[i].encoded);
    kernel->program->kernels--;
    drop(kernel->program);
}

static cl_kernel create_kernel(cl_program program, const struct function *function)
{
    cl_kernel kernel =
        create(KERNEL, sizeof *kernel + function->count * sizeof *kernel->arguments, destroy_kernel);
    if (!kernel) return NULL;
    kernel->program = use(program);
    kernel->function = function;
    program->kernels++;
    return kernel;
}

cl_kernel clCreateKernel(cl_program program, const char *name, cl_int *error)
{
    LOCKED;
    NEED(is(program, PROGRAM), CL_INVALID_PROGRAM);
    NEED(!require_executable(program), CL_INVALID_PROGRAM_EXECUTABLE);
    NEED(name, CL_INVALID_VALUE);
    cl_uint i = 0;
    while (i < program->count && strcmp(program->functions[i].name, name)) i++;
    NEED(i < program->count, CL_INVALID_KERNEL_NAME);
    cl_kernel kernel = create_kernel(program, &program->functions[i]);
    return finish(kernel, kernel ? CL_SUCCESS : CL_OUT_OF_HOST_MEMORY, error);
}

cl_int clCreateKernelsInProgram(cl_program program, cl_uint room, cl_kernel *kernels, cl_uint *count)
{
    LOCKED;
    REQUIRE(is(program, PROGRAM), CL_INVALID_PROGRAM);
    TRY(require_executable(program));
    REQUIRE(!kernels || room >= program->count, CL_INVALID_VALUE);
    for (cl_uint i = 0; kernels && i < program->count; i++) {
        if ((kernels[i] = create_kernel(program, &program->functions[i]))) continue;
        while (i) drop(kernels[--i]);
        return CL_OUT_OF_HOST_MEMORY;
    }
    if (count) *count = program->count;
    return CL_SUCCESS;
}

cl_int clRetainKernel(cl_kernel it) { return retain(it, KERNEL, CL_INVALID_KERNEL); }
cl_int clReleaseKernel(cl_kernel it) { return release(it, KERNEL, CL_INVALID_KERNEL); }

cl_int clSetKernelArg(cl_kernel kernel, cl_uint index, size_t size, const void *value)
{
    LOCKED;
    REQUIRE(is(kernel, KERNEL), CL_INVALID_KERNEL);
    REQUIRE(index < kernel->function->count, CL_INVALID_ARG_INDEX);
    const struct parameter *parameter = &kernel->function->parameters[index];
    struct argument it = {0};
    if (parameter->space == CL_KERNEL_ARG_ADDRESS_LOCAL) {
        REQUIRE(!value, CL_INVALID_ARG_VALUE);
        REQUIRE(size, CL_INVALID_ARG_SIZE);
        put32(&it.encoded, LOCAL_ARGUMENT);
        put64(&it.encoded, it.local_bytes = size);
    } else if (parameter->space == CL_KERNEL_ARG_ADDRESS_PRIVATE) {
        REQUIRE(value, CL_INVALID_ARG_VALUE);
        /* A host's driver does not tell the size, and checks it at the launch. */
        REQUIRE(parameter->size ? size == parameter->size
                                : size && size <= device_number(CL_DEVICE_MAX_PARAMETER_SIZE),
                CL_INVALID_ARG_SIZE);
        put32(&it.encoded, VALUE_ARGUMENT);
        put_block(&it.encoded, value, size);
    } else {
        REQUIRE(size == sizeof(cl_mem), CL_INVALID_ARG_SIZE);
        if (value) memcpy(&it.buffer, value, size);
        REQUIRE(!it.buffer || is(it.buffer, BUFFER), CL_INVALID_MEM_OBJECT);
        put32(&it.encoded, BUFFER_ARGUMENT);
        put32(&it.encoded, it.buffer ? it.buffer->handle : 0);
        put64(&it.encoded, it.buffer ? it.buffer->origin : 0);
    }
    REQUIRE(!it.encoded.failed, CL_OUT_OF_HOST_MEMORY);
    clear(&kernel->arguments[index].encoded);
    kernel->arguments[index] = it;
    return CL_SUCCESS;
}

static cl_int answer_attributes(const size_t *required, QUERY)
{
    char text[96] = "";
    if (*required)
        snprintf(text, sizeof text, "reqd_work_group_size(%zu,%zu,%zu)", required[0], required[1],
                 required[2]);
    ANSWER_TEXT(text);
}

cl_int clGetKernelInfo(cl_kernel kernel, cl_kernel_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(kernel, KERNEL), CL_INVALID_KERNEL);
    switch (name) {
    case CL_KERNEL_FUNCTION_NAME: ANSWER_TEXT(kernel->function->name);
    case CL_KERNEL_NUM_ARGS: ANSWER(cl_uint, kernel->function->count);
    case CL_KERNEL_REFERENCE_COUNT: ANSWER(cl_uint, kernel->object.references);
    case CL_KERNEL_CONTEXT: ANSWER(cl_context, kernel->program->context);
    case CL_KERNEL_PROGRAM: ANSWER(cl_program, kernel->program);
    case CL_KERNEL_ATTRIBUTES: return answer_attributes(kernel->function->required, room, out, needed);
    default: return CL_INVALID_VALUE;
    }
}

cl_int clGetKernelArgInfo(cl_kernel kernel, cl_uint index, cl_kernel_arg_info name, QUERY)
{
    REQUIRE(is(kernel, KERNEL), CL_INVALID_KERNEL);
    REQUIRE(index < kernel->function->count, CL_INVALID_ARG_INDEX);
    const struct parameter *it = &kernel->function->parameters[index];
    switch (name) {
    case CL_KERNEL_ARG_ADDRESS_QUALIFIER: ANSWER(cl_kernel_arg_address_qualifier, it->space);
    case CL_KERNEL_ARG_ACCESS_QUALIFIER: ANSWER(cl_kernel_arg_access_qualifier, CL_KERNEL_ARG_ACCESS_NONE);
    case CL_KERNEL_ARG_TYPE_NAME: ANSWER_TEXT(it->type);
    case CL_KERNEL_ARG_TYPE_QUALIFIER: ANSWER(cl_kernel_arg_type_qualifier, it->qualifiers);
    case CL_KERNEL_ARG_NAME: ANSWER_TEXT(it->name);
    default: return CL_INVALID_VALUE;
    }
}

static cl_ulong local_bytes(cl_kernel kernel)
{
    cl_ulong sum = kernel->function->local_bytes;
    for (cl_uint i = 0; i < kernel->function->count; i++) sum += kernel->arguments[i].local_bytes;
    return sum;
}

cl_int clGetKernelWorkGroupInfo(cl_kernel kernel, cl_device_id device, cl_kernel_work_group_info name,
                                QUERY)
{
    LOCKED;
    REQUIRE(is(kernel, KERNEL), CL_INVALID_KERNEL);
    REQUIRE(!device || device == &the_device, CL_INVALID_DEVICE);
    const struct function *it = kernel->function;
    switch (name) {
    case CL_KERNEL_WORK_GROUP_SIZE: ANSWER(size_t, it->most_items);
    case CL_KERNEL_COMPILE_WORK_GROUP_SIZE: return answer(it->required, sizeof it->required, room, out, needed);
    case CL_KERNEL_LOCAL_MEM_SIZE: ANSWER(cl_ulong, local_bytes(kernel));
    case CL_KERNEL_PRIVATE_MEM_SIZE: ANSWER(cl_ulong, it->private_bytes);
    case CL_KERNEL_PREFERRED_WORK_GROUP_SIZE_MULTIPLE: ANSWER(size_t, it->most_items < 32 ? 1 : 32);
    default: return CL_INVALID_VALUE;
    }
}

static cl_int run_launch(struct work *work)
{
    struct bytes reply = {0};
    cl_int status = ask(&((struct launch *)work)->fields, &reply);
    /* A message in place of the time says why the device cannot run the kernel. */
    const char *refusal = status ? get_text(&reply) : "";
    if (*refusal) fprintf(stderr, "queztl: %s\n", refusal);
    size_t size = 0;
    if (!status) work->nanos = get64(&reply);
    const char *printed = status ? "" : get_block(&reply, &size);
    if (size) fwrite(printed, 1, size, stdout), fflush(stdout);
    clear(&reply);
    return status;
}

static void discard_launch(struct work *work)
{
    struct launch *it = (struct launch *)work;
    for (cl_uint i = 0; i < it->kernel->function->count; i++) drop(it->buffers[i]);
    clear(&it->fields);
    drop(it->kernel);
}

static cl_int check_range(const struct function *function, cl_uint dimensions, const size_t *offset,
                          const size_t *global, const size_t *local)
{
    REQUIRE(dimensions >= 1 && dimensions <= 3, CL_INVALID_WORK_DIMENSION);
    REQUIRE(global, CL_INVALID_GLOBAL_WORK_SIZE);
    size_t items = 1;
    for (cl_uint i = 0; i < dimensions; i++) {
        REQUIRE(global[i], CL_INVALID_GLOBAL_WORK_SIZE);
        REQUIRE(!offset || offset[i] <= SIZE_MAX - global[i], CL_INVALID_GLOBAL_OFFSET);
        if (!local) continue;
        REQUIRE(local[i] <= device_number(CL_DEVICE_MAX_WORK_GROUP_SIZE), CL_INVALID_WORK_ITEM_SIZE);
        REQUIRE(local[i] && global[i] % local[i] == 0, CL_INVALID_WORK_GROUP_SIZE);
        items *= local[i];
    }
    for (cl_uint i = 0; i < 3 && function->required[0]; i++)
        REQUIRE(local && function->required[i] == (i < dimensions ? local[i] : 1),
                CL_INVALID_WORK_GROUP_SIZE);
    return items <= function->most_items ? CL_SUCCESS : CL_INVALID_WORK_GROUP_SIZE;
}

static cl_int launch(cl_command_type type, cl_command_queue queue, cl_kernel kernel, cl_uint dimensions,
                     const size_t *offset, const size_t *global, const size_t *local, WAIT_LIST)
{
    LOCKED;
    REQUIRE(is(queue, QUEUE), CL_INVALID_COMMAND_QUEUE);
    REQUIRE(is(kernel, KERNEL), CL_INVALID_KERNEL);
    REQUIRE(kernel->program->context == queue->context, CL_INVALID_CONTEXT);
    cl_uint count = kernel->function->count;
    for (cl_uint i = 0; i < count; i++) {
        const struct argument *it = &kernel->arguments[i];
        REQUIRE(it->encoded.size && (!it->buffer || is(it->buffer, BUFFER)), CL_INVALID_KERNEL_ARGS);
    }
    TRY(check_range(kernel->function, dimensions, offset, global, local));
    struct launch *it = calloc(1, sizeof *it + count * sizeof(cl_mem));
    REQUIRE(it, CL_OUT_OF_HOST_MEMORY);
    it->work = (struct work){.run = run_launch, .discard = discard_launch};
    it->kernel = use(kernel);
    it->fields = request(RUN);
    put32(&it->fields, kernel->program->handle);
    put32(&it->fields, kernel->function - kernel->program->functions);
    put32(&it->fields, dimensions);
    for (cl_uint i = 0; i < dimensions; i++) {
        put64(&it->fields, offset ? offset[i] : 0);
        put64(&it->fields, global[i]);
        put64(&it->fields, local ? local[i] : 0);
    }
    for (cl_uint i = 0; i < count; i++) {
        put(&it->fields, kernel->arguments[i].encoded.data, kernel->arguments[i].encoded.size);
        it->buffers[i] = use(kernel->arguments[i].buffer);
    }
    return enqueue(queue, type, &it->work, CL_FALSE, WAITS);
}

cl_int clEnqueueNDRangeKernel(cl_command_queue queue, cl_kernel kernel, cl_uint dimensions,
                              const size_t *offset, const size_t *global, const size_t *local, WAIT_LIST)
{
    return launch(CL_COMMAND_NDRANGE_KERNEL, queue, kernel, dimensions, offset, global, local, WAITS);
}

cl_int clEnqueueTask(cl_command_queue queue, cl_kernel kernel, WAIT_LIST)
{
    return launch(CL_COMMAND_TASK, queue, kernel, 1, NULL, &(size_t){1}, &(size_t){1}, WAITS);
}
