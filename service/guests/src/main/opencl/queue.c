/* Command queues, which run in order, and events. */
#include "driver.h"

#include <time.h>

enum { QUEUED_AT, SUBMITTED_AT, STARTED_AT, ENDED_AT };

struct callback {
    struct callback *next;
    cl_int status;
    void (*notify)(cl_event, cl_int, void *);
    void *user;
};

struct _cl_event {
    struct object object;
    cl_context context;
    cl_command_queue queue; /* null for a user event */
    cl_command_type type;
    cl_int status;
    cl_ulong times[4];
    struct callback *callbacks;
    /* Until the command has run: */
    struct work *work;
    cl_event next;     /* in the list of waiting commands */
    cl_event previous; /* in its queue */
    cl_uint waits;
    cl_event wait_list[];
};

/* The commands that have not run, oldest first. */
static cl_event waiting;

static cl_ulong now(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000ul + time.tv_nsec;
}

static void destroy_queue(void *self) { drop(((cl_command_queue)self)->context); }

cl_command_queue clCreateCommandQueue(cl_context context, cl_device_id device,
                                      cl_command_queue_properties properties, cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    NEED(device == &the_device, CL_INVALID_DEVICE);
    NEED(properties <= (CL_QUEUE_OUT_OF_ORDER_EXEC_MODE_ENABLE | CL_QUEUE_PROFILING_ENABLE),
         CL_INVALID_VALUE);
    NEED(!(properties & ~CL_QUEUE_PROFILING_ENABLE), CL_INVALID_QUEUE_PROPERTIES);
    cl_command_queue queue = create(QUEUE, sizeof *queue, destroy_queue);
    NEED(queue, CL_OUT_OF_HOST_MEMORY);
    queue->context = use(context);
    queue->properties = properties;
    return finish(queue, CL_SUCCESS, error);
}

/* Of OpenCL 2.0, but many programs call it without asking for the version. */
cl_command_queue clCreateCommandQueueWithProperties(cl_context context, cl_device_id device,
                                                    const cl_queue_properties *list, cl_int *error)
{
    int given = list && list[0];
    NEED(!given || (list[0] == CL_QUEUE_PROPERTIES && !list[2]), CL_INVALID_VALUE);
    return clCreateCommandQueue(context, device, given ? list[1] : 0, error);
}

cl_int clRetainCommandQueue(cl_command_queue it) { return retain(it, QUEUE, CL_INVALID_COMMAND_QUEUE); }
cl_int clReleaseCommandQueue(cl_command_queue it) { return release(it, QUEUE, CL_INVALID_COMMAND_QUEUE); }

cl_int clGetCommandQueueInfo(cl_command_queue queue, cl_command_queue_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(queue, QUEUE), CL_INVALID_COMMAND_QUEUE);
    switch (name) {
    case CL_QUEUE_CONTEXT: ANSWER(cl_context, queue->context);
    case CL_QUEUE_DEVICE: ANSWER(cl_device_id, &the_device);
    case CL_QUEUE_REFERENCE_COUNT: ANSWER(cl_uint, queue->object.references);
    case CL_QUEUE_PROPERTIES: ANSWER(cl_command_queue_properties, queue->properties);
    default: return CL_INVALID_VALUE;
    }
}

static void destroy_event(void *self)
{
    cl_event event = self;
    for (struct callback *each; (each = event->callbacks); free(each)) event->callbacks = each->next;
    drop(event->queue);
    drop(event->context);
}

static cl_event create_event(cl_context context, cl_command_type type, cl_uint waits)
{
    cl_event event = create(EVENT, sizeof *event + waits * sizeof event, destroy_event);
    if (!event) return NULL;
    event->context = use(context);
    event->type = type;
    event->status = CL_SUBMITTED;
    event->times[QUEUED_AT] = event->times[SUBMITTED_AT] = now();
    return event;
}

/* Calls the callbacks that are due; each may add others, or release the event. */
static void call_back(cl_event event)
{
    use(event);
    for (struct callback **link = &event->callbacks, *due; (due = *link);) {
        if (event->status > due->status) {
            link = &due->next;
            continue;
        }
        *link = due->next;
        due->notify(event, event->status < 0 ? event->status : due->status, due->user);
        free(due);
        link = &event->callbacks;
    }
    drop(event);
}

static void set_status(cl_event event, cl_int status)
{
    event->status = status;
    announce_change();
    call_back(event);
}

static void discard(struct work *work)
{
    if (!work) return;
    if (work->discard) work->discard(work);
    drop(work->buffers[0]);
    drop(work->buffers[1]);
    free(work);
}

static int is_ready(cl_event command)
{
    for (cl_uint i = 0; i < command->waits; i++)
        if (command->wait_list[i]->status > CL_COMPLETE) return 0;
    return !command->previous || command->previous->status <= CL_COMPLETE;
}

static void execute(cl_event command)
{
    cl_int status = CL_COMPLETE;
    for (cl_uint i = 0; i < command->waits; i++) {
        if (command->wait_list[i]->status < 0) status = CL_EXEC_STATUS_ERROR_FOR_EVENTS_IN_WAIT_LIST;
        drop(command->wait_list[i]);
    }
    drop(command->previous);
    struct work *work = command->work;
    cl_ulong start = now();
    if (work && !status) status = work->run(work);
    cl_ulong end = now();
    /* A kernel's time excludes the way to the host and back. */
    if (work && work->nanos && work->nanos < end - start) start = end - work->nanos;
    command->times[STARTED_AT] = start;
    command->times[ENDED_AT] = end;
    if (command->queue->last == command) command->queue->last = NULL;
    set_status(command, status);
    discard(work);
    drop(command);
}

static void run_ready_commands(void)
{
    for (cl_event *link = &waiting, command; (command = *link);) {
        if (is_ready(command)) {
            *link = command->next;
            execute(command);
            link = &waiting;
        } else {
            link = &command->next;
        }
    }
}

static cl_int await(cl_event event)
{
    use(event);
    /* In a callback, commands may be ready that the interrupted loop has not reached. */
    for (run_ready_commands(); event->status > CL_COMPLETE; run_ready_commands()) await_change();
    cl_int status = event->status;
    drop(event);
    return status;
}

cl_int check_waits(cl_context context, cl_uint count, const cl_event *list, cl_int invalid)
{
    REQUIRE(!count == !list, invalid);
    for (cl_uint i = 0; i < count; i++) {
        REQUIRE(is(list[i], EVENT), invalid);
        REQUIRE(list[i]->context == (context ? context : list[0]->context), CL_INVALID_CONTEXT);
    }
    return CL_SUCCESS;
}

cl_int enqueue(cl_command_queue queue, cl_command_type type, struct work *work, cl_bool blocking,
               WAIT_LIST)
{
    LOCKED;
    if (work) use(work->buffers[0]), use(work->buffers[1]);
    cl_int status = is(queue, QUEUE)
                        ? check_waits(queue->context, waits, wait_list, CL_INVALID_EVENT_WAIT_LIST)
                        : CL_INVALID_COMMAND_QUEUE;
    cl_event command = status ? NULL : create_event(queue->context, type, waits), *link = &waiting;
    if (!command) {
        discard(work);
        return status ? status : CL_OUT_OF_HOST_MEMORY;
    }
    command->queue = use(queue);
    command->work = work;
    command->previous = use(queue->last);
    for (; command->waits < waits; command->waits++)
        command->wait_list[command->waits] = use(wait_list[command->waits]);
    while (*link) link = &(*link)->next;
    *link = queue->last = use(command);
    run_ready_commands();
    status = blocking ? await(command) : command->status;
    /* Only a blocking call reports that an earlier command has failed. */
    if (status > 0 || (!blocking && status == CL_EXEC_STATUS_ERROR_FOR_EVENTS_IN_WAIT_LIST))
        status = CL_SUCCESS;
    if (event && !status) *event = command;
    else clReleaseEvent(command);
    return status;
}

cl_int clFlush(cl_command_queue queue)
{
    return is(queue, QUEUE) ? CL_SUCCESS : CL_INVALID_COMMAND_QUEUE;
}

cl_int clFinish(cl_command_queue queue)
{
    LOCKED;
    TRY(clFlush(queue));
    if (queue->last) await(queue->last);
    return CL_SUCCESS;
}

cl_int clWaitForEvents(cl_uint count, const cl_event *list)
{
    LOCKED;
    REQUIRE(count && list, CL_INVALID_VALUE);
    TRY(check_waits(NULL, count, list, CL_INVALID_EVENT));
    int failed = 0;
    for (cl_uint i = 0; i < count; i++) failed |= await(list[i]) < 0;
    return failed ? CL_EXEC_STATUS_ERROR_FOR_EVENTS_IN_WAIT_LIST : CL_SUCCESS;
}

cl_int clEnqueueMarkerWithWaitList(cl_command_queue queue, WAIT_LIST)
{
    return enqueue(queue, CL_COMMAND_MARKER, NULL, CL_FALSE, WAITS);
}

cl_int clEnqueueBarrierWithWaitList(cl_command_queue queue, WAIT_LIST)
{
    return enqueue(queue, CL_COMMAND_BARRIER, NULL, CL_FALSE, WAITS);
}

cl_int clEnqueueMarker(cl_command_queue queue, cl_event *event)
{
    return event ? clEnqueueMarkerWithWaitList(queue, 0, NULL, event) : CL_INVALID_VALUE;
}

cl_int clEnqueueBarrier(cl_command_queue queue) { return clFlush(queue); }

cl_int clEnqueueWaitForEvents(cl_command_queue queue, cl_uint count, const cl_event *list)
{
    REQUIRE(count && list, CL_INVALID_VALUE);
    cl_int status = clEnqueueBarrierWithWaitList(queue, count, list, NULL);
    return status == CL_INVALID_EVENT_WAIT_LIST ? CL_INVALID_EVENT : status;
}

cl_event clCreateUserEvent(cl_context context, cl_int *error)
{
    LOCKED;
    NEED(is(context, CONTEXT), CL_INVALID_CONTEXT);
    cl_event event = create_event(context, CL_COMMAND_USER, 0);
    return finish(event, event ? CL_SUCCESS : CL_OUT_OF_HOST_MEMORY, error);
}

cl_int clSetUserEventStatus(cl_event event, cl_int status)
{
    LOCKED;
    REQUIRE(is(event, EVENT) && !event->queue, CL_INVALID_EVENT);
    REQUIRE(status <= CL_COMPLETE, CL_INVALID_VALUE);
    REQUIRE(event->status > CL_COMPLETE, CL_INVALID_OPERATION);
    set_status(event, status);
    run_ready_commands();
    return CL_SUCCESS;
}

cl_int clSetEventCallback(cl_event event, cl_int status, void (*notify)(cl_event, cl_int, void *),
                          void *user)
{
    LOCKED;
    REQUIRE(is(event, EVENT), CL_INVALID_EVENT);
    REQUIRE(notify && status >= CL_COMPLETE && status <= CL_SUBMITTED, CL_INVALID_VALUE);
    struct callback *callback = malloc(sizeof *callback);
    REQUIRE(callback, CL_OUT_OF_HOST_MEMORY);
    *callback = (struct callback){event->callbacks, status, notify, user};
    event->callbacks = callback;
    call_back(event);
    return CL_SUCCESS;
}

cl_int clRetainEvent(cl_event it) { return retain(it, EVENT, CL_INVALID_EVENT); }
cl_int clReleaseEvent(cl_event it) { return release(it, EVENT, CL_INVALID_EVENT); }

cl_int clGetEventInfo(cl_event event, cl_event_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(event, EVENT), CL_INVALID_EVENT);
    switch (name) {
    case CL_EVENT_COMMAND_QUEUE: ANSWER(cl_command_queue, event->queue);
    case CL_EVENT_CONTEXT: ANSWER(cl_context, event->context);
    case CL_EVENT_COMMAND_TYPE: ANSWER(cl_command_type, event->type);
    case CL_EVENT_COMMAND_EXECUTION_STATUS: ANSWER(cl_int, event->status);
    case CL_EVENT_REFERENCE_COUNT: ANSWER(cl_uint, event->object.references);
    default: return CL_INVALID_VALUE;
    }
}

cl_int clGetEventProfilingInfo(cl_event event, cl_profiling_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(event, EVENT), CL_INVALID_EVENT);
    REQUIRE(event->queue && event->queue->properties && event->status == CL_COMPLETE,
            CL_PROFILING_INFO_NOT_AVAILABLE);
    REQUIRE(name >= CL_PROFILING_COMMAND_QUEUED && name <= CL_PROFILING_COMMAND_END, CL_INVALID_VALUE);
    ANSWER(cl_ulong, event->times[name - CL_PROFILING_COMMAND_QUEUED]);
}
