/* Buffers and sub-buffers. */
#include "buffer.h"

#define KERNEL_ACCESS (CL_MEM_READ_WRITE | CL_MEM_WRITE_ONLY | CL_MEM_READ_ONLY)
#define HOST_ACCESS (NO_HOST_READ | NO_HOST_WRITE)
#define HOST_POINTER (CL_MEM_USE_HOST_PTR | CL_MEM_ALLOC_HOST_PTR | CL_MEM_COPY_HOST_PTR)

struct destructor {
    struct destructor *next;
    void (*notify)(cl_mem, void *);
    void *user;
};

cl_int move(enum operation operation, cl_mem buffer, size_t offset, size_t size, void *host)
{
    struct bytes fields = request(operation);
    put32(&fields, buffer->handle);
    put64(&fields, buffer->origin + offset);
    if (operation == READ) put64(&fields, size);
    return ask_with_data(&fields, NULL, host, size);
}

static void destroy_buffer(void *self)
{
    cl_mem buffer = self;
    if (!buffer->parent && buffer->handle) {
        struct bytes fields = request(FREE);
        put32(&fields, buffer->handle);
        ask(&fields, NULL);
    }
    for (struct mapping *each; (each = buffer->mappings); free(each)) {
        buffer->mappings = each->next;
        if (!buffer->host) free(each->address);
    }
    for (struct destructor *each; (each = buffer->destructors); free(each)) {
        buffer->destructors = each->next;
        each->notify(buffer, each->user);
    }
    drop(buffer->parent);
    drop(buffer->context);
}

static int several(cl_mem_flags flags) { return (flags & (flags - 1)) != 0; }

static int are_valid(cl_mem_flags flags)
{
    return !(flags & ~(KERNEL_ACCESS | HOST_ACCESS | HOST_POINTER)) &&
           !several(flags & KERNEL_ACCESS) && !several(flags & HOST_ACCESS) &&
           !(flags & CL_MEM_USE_HOST_PTR && several(flags & HOST_POINTER));
}

static cl_mem create_buffer(cl_context context, cl_mem_flags flags, size_t size)
{
    cl_mem buffer = create(BUFFER, sizeof *buffer, destroy_buffer);
    if (!buffer) return NULL;
    buffer->context = use(context);
    buffer->flags = flags;
    buffer->size = size;
    return buffer;
}

cl_mem clCreateBuffer(cl_context context, cl_mem_flags flags, size_t size, void *host, cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    NEED(are_valid(flags), CL_INVALID_VALUE);
    NEED(size && size <= device_number(CL_DEVICE_MAX_MEM_ALLOC_SIZE), CL_INVALID_BUFFER_SIZE);
    NEED(!host == !(flags & (CL_MEM_USE_HOST_PTR | CL_MEM_COPY_HOST_PTR)), CL_INVALID_HOST_PTR);
    cl_mem buffer = create_buffer(context, flags ? flags : CL_MEM_READ_WRITE, size);
    NEED(buffer, CL_OUT_OF_HOST_MEMORY);
    if (flags & CL_MEM_USE_HOST_PTR) buffer->host = host;
    struct bytes fields = request(ALLOCATE), reply = {0};
    put64(&fields, size);
    cl_int status = ask(&fields, &reply);
    buffer->handle = get32(&reply);
    clear(&reply);
    if (!status && host) status = move(WRITE, buffer, 0, size, host);
    return finish(buffer, status, error);
}

cl_mem clCreateSubBuffer(cl_mem parent, cl_mem_flags flags, cl_buffer_create_type type,
                         const void *info, cl_int *error)
{
    LOCKED;
    const cl_buffer_region *region = info;
    NEED(is(parent, BUFFER) && !parent->parent, CL_INVALID_MEM_OBJECT);
    NEED(are_valid(flags) && !(flags & HOST_POINTER), CL_INVALID_VALUE);
    cl_mem_flags kernel = parent->flags & KERNEL_ACCESS, host = parent->flags & HOST_ACCESS;
    if (!(flags & KERNEL_ACCESS)) flags |= kernel;
    if (!(flags & HOST_ACCESS)) flags |= host;
    NEED(kernel <= CL_MEM_READ_WRITE || flags & kernel, CL_INVALID_VALUE);
    NEED(!host || flags & (host | CL_MEM_HOST_NO_ACCESS), CL_INVALID_VALUE);
    NEED(type == CL_BUFFER_CREATE_TYPE_REGION && region, CL_INVALID_VALUE);
    NEED(region->size, CL_INVALID_BUFFER_SIZE);
    NEED(fits(parent, region->origin, region->size), CL_INVALID_VALUE);
    NEED(!(region->origin & (device_number(CL_DEVICE_MEM_BASE_ADDR_ALIGN) / 8 - 1)),
         CL_MISALIGNED_SUB_BUFFER_OFFSET);
    cl_mem part = create_buffer(parent->context, flags | (parent->flags & HOST_POINTER), region->size);
    NEED(part, CL_OUT_OF_HOST_MEMORY);
    part->parent = use(parent);
    part->handle = parent->handle;
    part->origin = region->origin;
    part->host = parent->host ? parent->host + region->origin : NULL;
    return finish(part, CL_SUCCESS, error);
}

cl_int clRetainMemObject(cl_mem it) { return retain(it, BUFFER, CL_INVALID_MEM_OBJECT); }
cl_int clReleaseMemObject(cl_mem it) { return release(it, BUFFER, CL_INVALID_MEM_OBJECT); }

cl_int clSetMemObjectDestructorCallback(cl_mem buffer, void (*notify)(cl_mem, void *), void *user)
{
    LOCKED;
    REQUIRE(is(buffer, BUFFER), CL_INVALID_MEM_OBJECT);
    REQUIRE(notify, CL_INVALID_VALUE);
    struct destructor *destructor = malloc(sizeof *destructor);
    REQUIRE(destructor, CL_OUT_OF_HOST_MEMORY);
    *destructor = (struct destructor){buffer->destructors, notify, user};
    buffer->destructors = destructor;
    return CL_SUCCESS;
}

static cl_uint count_mappings(cl_mem buffer)
{
    cl_uint count = 0;
    for (struct mapping *each = buffer->mappings; each; each = each->next) count++;
    return count;
}

cl_int clGetMemObjectInfo(cl_mem buffer, cl_mem_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(buffer, BUFFER), CL_INVALID_MEM_OBJECT);
    switch (name) {
    case CL_MEM_TYPE: ANSWER(cl_mem_object_type, CL_MEM_OBJECT_BUFFER);
    case CL_MEM_FLAGS: ANSWER(cl_mem_flags, buffer->flags);
    case CL_MEM_SIZE: ANSWER(size_t, buffer->size);
    case CL_MEM_HOST_PTR: ANSWER(void *, buffer->host);
    case CL_MEM_MAP_COUNT: ANSWER(cl_uint, count_mappings(buffer));
    case CL_MEM_REFERENCE_COUNT: ANSWER(cl_uint, buffer->object.references);
    case CL_MEM_CONTEXT: ANSWER(cl_context, buffer->context);
    case CL_MEM_ASSOCIATED_MEMOBJECT: ANSWER(cl_mem, buffer->parent);
    case CL_MEM_OFFSET: ANSWER(size_t, buffer->origin);
    default: return CL_INVALID_VALUE;
    }
}
