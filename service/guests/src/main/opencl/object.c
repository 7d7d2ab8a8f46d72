/* Reference counts, the lock, and answers to queries. */
#include "driver.h"

#include <limits.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

__attribute__((used)) static const char source[] = "source " SOURCE_HASH;

void *create(enum kind kind, size_t size, void (*destroy)(void *self))
{
    struct object *object = calloc(1, size);
    if (object) *object = (struct object){&dispatch, kind, 1, 1, destroy};
    return object;
}

int is(const void *object, enum kind kind)
{
    const struct object *it = object;
    return it && it->dispatch == &dispatch && it->kind == kind;
}

void *use(void *object)
{
    if (object) ((struct object *)object)->uses++;
    return object;
}

void drop(void *object)
{
    struct object *it = object;
    if (!it || --it->uses) return;
    if (it->destroy) it->destroy(it);
    *(volatile enum kind *)&it->kind = 0;
    free(it);
}

cl_int retain(void *object, enum kind kind, cl_int invalid)
{
    LOCKED;
    REQUIRE(is(object, kind), invalid);
    ((struct object *)use(object))->references++;
    return CL_SUCCESS;
}

cl_int release(void *object, enum kind kind, cl_int invalid)
{
    LOCKED;
    struct object *it = object;
    REQUIRE(is(it, kind) && it->references, invalid);
    it->references--;
    drop(it);
    return CL_SUCCESS;
}

void *finish(void *object, cl_int code, cl_int *error)
{
    if (error) *error = code;
    if (code) drop(object);
    return code ? NULL : object;
}

cl_int answer(const void *value, size_t size, QUERY)
{
    REQUIRE(!out || room >= size, CL_INVALID_VALUE);
    if (out && size) memcpy(out, value, size);
    if (needed) *needed = size;
    return CL_SUCCESS;
}

/* Not a mutex of pthreads: before glibc 2.34, a program may lack that library. */
enum { FREE_LOCK, TAKEN, CONTENDED };
static int state, depth, changes, sleepers;
static void *owner;

static void futex(int *word, int operation, int value)
{
    syscall(SYS_futex, word, operation, value, NULL);
}

int lock(void)
{
    void *self = __builtin_thread_pointer();
    if (__atomic_load_n(&owner, __ATOMIC_RELAXED) != self) {
        if (!__sync_bool_compare_and_swap(&state, FREE_LOCK, TAKEN))
            while (__atomic_exchange_n(&state, CONTENDED, __ATOMIC_ACQUIRE) != FREE_LOCK)
                futex(&state, FUTEX_WAIT_PRIVATE, CONTENDED);
        __atomic_store_n(&owner, self, __ATOMIC_RELAXED);
    }
    return ++depth;
}

void unlock(int *unused)
{
    if (--depth) return;
    __atomic_store_n(&owner, NULL, __ATOMIC_RELAXED);
    if (__atomic_exchange_n(&state, FREE_LOCK, __ATOMIC_RELEASE) == CONTENDED)
        futex(&state, FUTEX_WAKE_PRIVATE, 1);
}

void await_change(void)
{
    int seen = changes, held = depth;
    sleepers++;
    depth = 1;
    unlock(NULL);
    futex(&changes, FUTEX_WAIT_PRIVATE, seen);
    lock();
    depth = held;
    sleepers--;
}

void announce_change(void)
{
    __atomic_add_fetch(&changes, 1, __ATOMIC_RELEASE);
    if (sleepers) futex(&changes, FUTEX_WAKE_PRIVATE, INT_MAX);
}
