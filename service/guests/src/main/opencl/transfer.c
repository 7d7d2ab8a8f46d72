/* The commands that read, write, copy, fill and map buffers. */
#include "buffer.h"

#define MAPPING_ALIGNMENT 4096
#define MOST_PATTERN_BYTES 128

/* Where the rows of a rectangle are. */
struct layout {
    size_t start, row, slice;
};

/* READ or WRITE between the first buffer and the host, or COPY to the second buffer. */
struct transfer {
    struct work work;
    enum operation operation;
    char *host;
    struct layout first, second;
    size_t region[3];
    void *unmapped; /* freed afterwards */
};

struct fill {
    struct work work;
    size_t offset, size, pattern_size;
    char pattern[MOST_PATTERN_BYTES];
};

static cl_int check(cl_command_queue queue, cl_mem buffer, cl_mem_flags forbidden)
{
    REQUIRE(is(queue, QUEUE), CL_INVALID_COMMAND_QUEUE);
    REQUIRE(is(buffer, BUFFER), CL_INVALID_MEM_OBJECT);
    REQUIRE(buffer->context == queue->context, CL_INVALID_CONTEXT);
    REQUIRE(!(buffer->flags & forbidden), CL_INVALID_OPERATION);
    return CL_SUCCESS;
}

static size_t row_start(const struct layout *layout, const size_t *region, size_t row)
{
    return layout->start + row / region[1] * layout->slice + row % region[1] * layout->row;
}

static cl_int copy(cl_mem from, size_t from_offset, cl_mem to, size_t to_offset, size_t size)
{
    struct bytes fields = request(COPY);
    put32(&fields, from->handle);
    put64(&fields, from->origin + from_offset);
    put32(&fields, to->handle);
    put64(&fields, to->origin + to_offset);
    put64(&fields, size);
    return ask(&fields, NULL);
}

static cl_int run_transfer(struct work *work)
{
    struct transfer *it = (struct transfer *)work;
    for (size_t row = 0, rows = it->region[1] * it->region[2]; row < rows;) {
        size_t first = row_start(&it->first, it->region, row);
        size_t second = row_start(&it->second, it->region, row), size = 0;
        /* Rows that follow each other on both sides go in one request. */
        do size += it->region[0];
        while (++row < rows && row_start(&it->first, it->region, row) == first + size &&
               row_start(&it->second, it->region, row) == second + size);
        TRY(it->operation == COPY
                ? copy(work->buffers[0], first, work->buffers[1], second, size)
                : move(it->operation, work->buffers[0], first, size, it->host + second));
    }
    return CL_SUCCESS;
}

static void discard_transfer(struct work *work) { free(((struct transfer *)work)->unmapped); }

static struct transfer linear(enum operation operation, cl_mem buffer, size_t offset, size_t size,
                              const void *host)
{
    return (struct transfer){.work.buffers = {buffer}, .operation = operation, .host = (char *)host,
                             .first.start = offset, .region = {size, 1, 1}};
}

static cl_int submit(cl_command_queue queue, cl_command_type type, const struct transfer *transfer,
                     cl_bool blocking, WAIT_LIST)
{
    struct transfer *own = malloc(sizeof *own);
    REQUIRE(own, CL_OUT_OF_HOST_MEMORY);
    *own = *transfer;
    own->work.run = run_transfer;
    own->work.discard = discard_transfer;
    return enqueue(queue, type, &own->work, blocking, WAITS);
}

/* Fills in default pitches, and checks that the rectangle ends within the limit. */
static int lay_out(struct layout *layout, const size_t *origin, const size_t *region, size_t row,
                   size_t slice, size_t limit)
{
    if (!origin || !region) return 0;
    size_t all = row | slice;
    for (int i = 0; i < 3; i++) all |= origin[i] | region[i] | (region[i] - 1);
    /* Refuses empty regions, and keeps the products below from overflowing. */
    if (all >> 40) return 0;
    if (!row) row = region[0];
    __uint128_t least = (__uint128_t)row * region[1], plane = slice ? slice : least;
    if (row < region[0] || plane < least || plane % row) return 0;
    __uint128_t start = plane * origin[2] + (__uint128_t)row * origin[1] + origin[0];
    *layout = (struct layout){start, row, plane};
    return start + plane * (region[2] - 1) + least - row + region[0] <= limit;
}

static cl_int enqueue_linear(enum operation operation, cl_command_queue queue, cl_mem buffer,
                             cl_bool blocking, size_t offset, size_t size, const void *host, WAIT_LIST)
{
    TRY(check(queue, buffer, operation == READ ? NO_HOST_READ : NO_HOST_WRITE));
    REQUIRE(host && fits(buffer, offset, size), CL_INVALID_VALUE);
    struct transfer it = linear(operation, buffer, offset, size, host);
    return submit(queue, operation == READ ? CL_COMMAND_READ_BUFFER : CL_COMMAND_WRITE_BUFFER, &it,
                  blocking, WAITS);
}

cl_int clEnqueueReadBuffer(cl_command_queue queue, cl_mem buffer, cl_bool blocking, size_t offset,
                           size_t size, void *host, WAIT_LIST)
{
    return enqueue_linear(READ, queue, buffer, blocking, offset, size, host, WAITS);
}

cl_int clEnqueueWriteBuffer(cl_command_queue queue, cl_mem buffer, cl_bool blocking, size_t offset,
                            size_t size, const void *host, WAIT_LIST)
{
    return enqueue_linear(WRITE, queue, buffer, blocking, offset, size, host, WAITS);
}

#define RECTANGLES                                                                                 \
    const size_t *first, const size_t *second, const size_t *region, size_t first_row,             \
        size_t first_slice, size_t second_row, size_t second_slice
#define THE_RECTANGLES first, second, region, first_row, first_slice, second_row, second_slice

static cl_int lay_out_both(struct transfer *it, RECTANGLES)
{
    cl_mem *buffers = it->work.buffers;
    REQUIRE(lay_out(&it->first, first, region, first_row, first_slice, buffers[0]->size) &&
                lay_out(&it->second, second, region, second_row, second_slice,
                        buffers[1] ? buffers[1]->size : SIZE_MAX),
            CL_INVALID_VALUE);
    memcpy(it->region, region, sizeof it->region);
    return CL_SUCCESS;
}

static cl_int enqueue_rectangle(enum operation operation, cl_command_queue queue, cl_mem buffer,
                                cl_bool blocking, RECTANGLES, const void *host, WAIT_LIST)
{
    TRY(check(queue, buffer, operation == READ ? NO_HOST_READ : NO_HOST_WRITE));
    REQUIRE(host, CL_INVALID_VALUE);
    struct transfer it = linear(operation, buffer, 0, 0, host);
    TRY(lay_out_both(&it, THE_RECTANGLES));
    return submit(queue, operation == READ ? CL_COMMAND_READ_BUFFER_RECT : CL_COMMAND_WRITE_BUFFER_RECT,
                  &it, blocking, WAITS);
}

cl_int clEnqueueReadBufferRect(cl_command_queue queue, cl_mem buffer, cl_bool blocking, RECTANGLES,
                               void *host, WAIT_LIST)
{
    return enqueue_rectangle(READ, queue, buffer, blocking, THE_RECTANGLES, host, WAITS);
}

cl_int clEnqueueWriteBufferRect(cl_command_queue queue, cl_mem buffer, cl_bool blocking, RECTANGLES,
                                const void *host, WAIT_LIST)
{
    return enqueue_rectangle(WRITE, queue, buffer, blocking, THE_RECTANGLES, host, WAITS);
}

/* Merges the rows of both sides, which are in ascending order. */
static int overlaps(const struct transfer *it)
{
    const cl_mem *buffers = it->work.buffers;
    size_t rows = it->region[1] * it->region[2];
    for (size_t i = 0, j = 0; buffers[0]->handle == buffers[1]->handle && i < rows && j < rows;) {
        size_t from = buffers[0]->origin + row_start(&it->first, it->region, i);
        size_t to = buffers[1]->origin + row_start(&it->second, it->region, j);
        if (from + it->region[0] <= to) i++;
        else if (to + it->region[0] <= from) j++;
        else return 1;
    }
    return 0;
}

static cl_int enqueue_copy(cl_command_type type, cl_command_queue queue, cl_mem from, cl_mem to,
                           RECTANGLES, WAIT_LIST)
{
    TRY(check(queue, from, 0));
    TRY(check(queue, to, 0));
    struct transfer it = {.work.buffers = {from, to}, .operation = COPY};
    TRY(lay_out_both(&it, THE_RECTANGLES));
    REQUIRE(!overlaps(&it), CL_MEM_COPY_OVERLAP);
    return submit(queue, type, &it, CL_FALSE, WAITS);
}

cl_int clEnqueueCopyBufferRect(cl_command_queue queue, cl_mem from, cl_mem to, RECTANGLES, WAIT_LIST)
{
    return enqueue_copy(CL_COMMAND_COPY_BUFFER_RECT, queue, from, to, THE_RECTANGLES, WAITS);
}

cl_int clEnqueueCopyBuffer(cl_command_queue queue, cl_mem from, cl_mem to, size_t from_offset,
                           size_t to_offset, size_t size, WAIT_LIST)
{
    return enqueue_copy(CL_COMMAND_COPY_BUFFER, queue, from, to, (size_t[3]){from_offset},
                        (size_t[3]){to_offset}, (size_t[]){size, 1, 1}, 0, 0, 0, 0, WAITS);
}

static cl_int run_fill(struct work *work)
{
    struct fill *it = (struct fill *)work;
    struct bytes fields = request(FILL);
    put32(&fields, work->buffers[0]->handle);
    put64(&fields, work->buffers[0]->origin + it->offset);
    put64(&fields, it->size);
    put_block(&fields, it->pattern, it->pattern_size);
    return it->size ? ask(&fields, NULL) : (clear(&fields), CL_SUCCESS);
}

cl_int clEnqueueFillBuffer(cl_command_queue queue, cl_mem buffer, const void *pattern, size_t width,
                           size_t offset, size_t size, WAIT_LIST)
{
    TRY(check(queue, buffer, 0));
    REQUIRE(pattern && width && width <= MOST_PATTERN_BYTES &&
                !((width | offset | size) & (width - 1)) &&
                (size ? fits(buffer, offset, size) : offset <= buffer->size),
            CL_INVALID_VALUE);
    struct fill *it = malloc(sizeof *it);
    REQUIRE(it, CL_OUT_OF_HOST_MEMORY);
    *it = (struct fill){{.run = run_fill, .buffers = {buffer}}, offset, size, width, {0}};
    memcpy(it->pattern, pattern, width);
    return enqueue(queue, CL_COMMAND_FILL_BUFFER, &it->work, CL_FALSE, WAITS);
}

void *clEnqueueMapBuffer(cl_command_queue queue, cl_mem buffer, cl_bool blocking, cl_map_flags flags,
                         size_t offset, size_t size, WAIT_LIST, cl_int *error)
{
    LOCKED;
    cl_int status = check(queue, buffer, (flags & CL_MAP_READ ? NO_HOST_READ : 0) |
                                             (flags & ~CL_MAP_READ ? NO_HOST_WRITE : 0));
    NEED(!status, status);
    NEED(flags <= CL_MAP_WRITE_INVALIDATE_REGION && fits(buffer, offset, size), CL_INVALID_VALUE);
    void *own = NULL;
    struct mapping *mapping = malloc(sizeof *mapping);
    if (!mapping || (!buffer->host && posix_memalign(&own, MAPPING_ALIGNMENT, size)))
        status = CL_MAP_FAILURE;
    char *address = buffer->host ? buffer->host + offset : own;
    struct transfer it = linear(READ, buffer, offset, size, address);
    if (flags == CL_MAP_WRITE_INVALIDATE_REGION) it.region[2] = 0;
    if (!status) status = submit(queue, CL_COMMAND_MAP_BUFFER, &it, blocking, WAITS);
    if (status) free(mapping), free(own);
    NEED(!status, status);
    *mapping = (struct mapping){buffer->mappings, address, offset, size, flags};
    buffer->mappings = mapping;
    return finish(address, CL_SUCCESS, error);
}

cl_int clEnqueueUnmapMemObject(cl_command_queue queue, cl_mem buffer, void *address, WAIT_LIST)
{
    LOCKED;
    TRY(check(queue, buffer, 0));
    /* Before the mapping is taken away. */
    TRY(check_waits(queue->context, waits, wait_list, CL_INVALID_EVENT_WAIT_LIST));
    struct mapping **link = &buffer->mappings, *mapping;
    while ((mapping = *link) && mapping->address != address) link = &mapping->next;
    REQUIRE(mapping, CL_INVALID_VALUE);
    *link = mapping->next;
    struct transfer it = linear(WRITE, buffer, mapping->offset, mapping->size, address);
    if (mapping->flags == CL_MAP_READ) it.region[2] = 0;
    if (!buffer->host) it.unmapped = address;
    free(mapping);
    return submit(queue, CL_COMMAND_UNMAP_MEM_OBJECT, &it, CL_FALSE, WAITS);
}

cl_int clEnqueueMigrateMemObjects(cl_command_queue queue, cl_uint count, const cl_mem *buffers,
                                  cl_mem_migration_flags flags, WAIT_LIST)
{
    cl_mem_migration_flags known = CL_MIGRATE_MEM_OBJECT_HOST | CL_MIGRATE_MEM_OBJECT_CONTENT_UNDEFINED;
    REQUIRE(count && buffers && !(flags & ~known), CL_INVALID_VALUE);
    for (cl_uint i = 0; i < count; i++) TRY(check(queue, buffers[i], 0));
    return enqueue(queue, CL_COMMAND_MIGRATE_MEM_OBJECTS, NULL, CL_FALSE, WAITS);
}
