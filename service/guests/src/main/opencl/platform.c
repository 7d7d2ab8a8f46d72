/* The platform, its one device, and contexts. */
#include "driver.h"

#define PROTOCOL_VERSION 1

struct _cl_platform_id the_platform = {{&dispatch, PLATFORM, 1, 1, NULL}};
struct _cl_device_id the_device = {{&dispatch, DEVICE, 1, 1, NULL}};

/* The host changes the number in the copies of this library for further devices. */
static const volatile char mark[] = "queztl device 00";

/* The reply to HELLO; empty if the VM has no GPU. */
static struct bytes properties;

static int connected(void)
{
    LOCKED;
    static int tried;
    if (!tried++ && transport_open()) {
        struct bytes fields = request(HELLO);
        put32(&fields, PROTOCOL_VERSION);
        put32(&fields, (mark[14] - '0') * 10 + mark[15] - '0');
        if (ask(&fields, &properties)) clear(&properties);
    }
    return properties.size > 0;
}

static const void *property(cl_device_info name, size_t *size)
{
    struct bytes table = properties;
    for (uint32_t left = get32(&table); left && !table.failed; left--) {
        cl_device_info found = get32(&table);
        const void *value = get_block(&table, size);
        if (found == name) return value;
    }
    return NULL;
}

cl_ulong device_number(cl_device_info name)
{
    cl_ulong number = 0;
    size_t size;
    const void *value = property(name, &size);
    if (value && size <= sizeof number) memcpy(&number, value, size);
    return number;
}

cl_int check_devices(cl_uint count, const cl_device_id *devices)
{
    REQUIRE(!count == !devices, CL_INVALID_VALUE);
    for (cl_uint i = 0; i < count; i++) REQUIRE(devices[i] == &the_device, CL_INVALID_DEVICE);
    return CL_SUCCESS;
}

cl_int clGetPlatformIDs(cl_uint room, cl_platform_id *platforms, cl_uint *count)
{
    REQUIRE(platforms ? room > 0 : count != NULL, CL_INVALID_VALUE);
    if (count) *count = connected();
    REQUIRE(connected(), CL_PLATFORM_NOT_FOUND_KHR);
    if (platforms) *platforms = &the_platform;
    return CL_SUCCESS;
}

cl_int clGetPlatformInfo(cl_platform_id platform, cl_platform_info name, QUERY)
{
    REQUIRE(!platform || platform == &the_platform, CL_INVALID_PLATFORM);
    switch (name) {
    case CL_PLATFORM_PROFILE: ANSWER_TEXT("FULL_PROFILE");
    case CL_PLATFORM_VERSION: ANSWER_TEXT("OpenCL 1.2 Queztl");
    case CL_PLATFORM_NAME:
    case CL_PLATFORM_VENDOR: ANSWER_TEXT("Queztl");
    case CL_PLATFORM_EXTENSIONS: ANSWER_TEXT("cl_khr_icd");
    case CL_PLATFORM_ICD_SUFFIX_KHR: ANSWER_TEXT("QUEZTL");
    default: return CL_INVALID_VALUE;
    }
}

static cl_int match(cl_device_type type)
{
    cl_device_type known = 2 * CL_DEVICE_TYPE_CUSTOM - 1;
    REQUIRE(type == CL_DEVICE_TYPE_ALL || (type && !(type & ~known)), CL_INVALID_DEVICE_TYPE);
    REQUIRE(type & (CL_DEVICE_TYPE_DEFAULT | CL_DEVICE_TYPE_GPU), CL_DEVICE_NOT_FOUND);
    return CL_SUCCESS;
}

cl_int clGetDeviceIDs(cl_platform_id platform, cl_device_type type, cl_uint room,
                      cl_device_id *devices, cl_uint *count)
{
    REQUIRE(!platform || platform == &the_platform, CL_INVALID_PLATFORM);
    REQUIRE(devices ? room > 0 : count != NULL, CL_INVALID_VALUE);
    if (count) *count = !match(type);
    TRY(match(type));
    if (devices) *devices = &the_device;
    return CL_SUCCESS;
}

cl_int clGetDeviceInfo(cl_device_id device, cl_device_info name, QUERY)
{
    REQUIRE(device == &the_device, CL_INVALID_DEVICE);
    if (name == CL_DEVICE_PLATFORM) ANSWER(cl_platform_id, &the_platform);
    size_t size;
    const void *value = property(name, &size);
    return value ? answer(value, size, room, out, needed) : CL_INVALID_VALUE;
}

cl_int clRetainDevice(cl_device_id device) { return check_devices(1, &device); }
cl_int clReleaseDevice(cl_device_id device) { return check_devices(1, &device); }

static cl_int set_properties(cl_context context, const cl_context_properties *given)
{
    if (!given) return CL_SUCCESS;
    size_t n = 0;
    for (; given[n]; n += 2) {
        REQUIRE(n == 0 || (n == 2 && given[0] != given[2]), CL_INVALID_PROPERTY);
        if (given[n] == CL_CONTEXT_PLATFORM)
            REQUIRE(given[n + 1] == (cl_context_properties)&the_platform, CL_INVALID_PLATFORM);
        else
            REQUIRE(given[n] == CL_CONTEXT_INTEROP_USER_SYNC, CL_INVALID_PROPERTY);
    }
    context->property_count = n + 1;
    memcpy(context->properties, given, n * sizeof *given);
    return CL_SUCCESS;
}

cl_context clCreateContextFromType(const cl_context_properties *given, cl_device_type type,
                                   void (*notify)(const char *, const void *, size_t, void *),
                                   void *user, cl_int *error)
{
    LOCKED;
    NEED(notify || !user, CL_INVALID_VALUE);
    NEED(!match(type), match(type));
    cl_context context = create(CONTEXT, sizeof *context, NULL);
    NEED(context, CL_OUT_OF_HOST_MEMORY);
    return finish(context, set_properties(context, given), error);
}

cl_context clCreateContext(const cl_context_properties *given, cl_uint count,
                           const cl_device_id *devices,
                           void (*notify)(const char *, const void *, size_t, void *), void *user,
                           cl_int *error)
{
    NEED(count && devices, CL_INVALID_VALUE);
    NEED(!check_devices(count, devices), CL_INVALID_DEVICE);
    return clCreateContextFromType(given, CL_DEVICE_TYPE_GPU, notify, user, error);
}

cl_int clRetainContext(cl_context it) { return retain(it, CONTEXT, CL_INVALID_CONTEXT); }
cl_int clReleaseContext(cl_context it) { return release(it, CONTEXT, CL_INVALID_CONTEXT); }

cl_int clGetContextInfo(cl_context context, cl_context_info name, QUERY)
{
    LOCKED;
    REQUIRE(is(context, CONTEXT), CL_INVALID_CONTEXT);
    switch (name) {
    case CL_CONTEXT_REFERENCE_COUNT: ANSWER(cl_uint, context->object.references);
    case CL_CONTEXT_NUM_DEVICES: ANSWER(cl_uint, 1);
    case CL_CONTEXT_DEVICES: ANSWER(cl_device_id, &the_device);
    case CL_CONTEXT_PROPERTIES:
        return answer(context->properties, context->property_count * sizeof *context->properties,
                      room, out, needed);
    default: return CL_INVALID_VALUE;
    }
}
