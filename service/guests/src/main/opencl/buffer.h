/* What buffer.c and transfer.c have in common. */
#include "driver.h"

#define NO_HOST_READ (CL_MEM_HOST_WRITE_ONLY | CL_MEM_HOST_NO_ACCESS)
#define NO_HOST_WRITE (CL_MEM_HOST_READ_ONLY | CL_MEM_HOST_NO_ACCESS)

/* A range of a buffer that the program has mapped. */
struct mapping {
    struct mapping *next;
    char *address; /* allocated, unless the buffer uses the program's memory */
    size_t offset, size;
    cl_map_flags flags;
};

static inline int fits(cl_mem buffer, size_t offset, size_t size)
{
    return size && offset <= buffer->size && size <= buffer->size - offset;
}

/* Writes or reads a range at once. */
cl_int move(enum operation operation, cl_mem buffer, size_t offset, size_t size, void *host);
