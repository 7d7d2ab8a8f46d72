/* The table by which the ICD loader calls the driver, and the functions that the device lacks. */
#include "driver.h"

void *clGetExtensionFunctionAddress(const char *name)
{
    if (!name) return NULL;
    if (!strcmp(name, "clIcdGetPlatformIDsKHR")) return clGetPlatformIDs;
    return strcmp(name, "clGetPlatformInfo") ? NULL : clGetPlatformInfo;
}

void *clGetExtensionFunctionAddressForPlatform(cl_platform_id platform, const char *name)
{
    return platform == &the_platform ? clGetExtensionFunctionAddress(name) : NULL;
}

cl_int clGetSupportedImageFormats(cl_context context, cl_mem_flags flags, cl_mem_object_type type,
                                  cl_uint room, cl_image_format *formats, cl_uint *count)
{
    REQUIRE(is(context, CONTEXT), CL_INVALID_CONTEXT);
    REQUIRE(room || !formats, CL_INVALID_VALUE);
    if (count) *count = 0;
    return CL_SUCCESS;
}

/*
 * These stand in for functions of many types. That works on x86-64, where the caller removes the
 * arguments and each of them takes one register or one word of the stack.
 */
static long nothing(void) { return 0; }
static cl_int unsupported(void) { return CL_INVALID_OPERATION; }
static cl_int invalid_value(void) { return CL_INVALID_VALUE; }
static cl_int no_image(void) { return CL_INVALID_MEM_OBJECT; }

static void *no_built_in_kernels(long a, long b, long c, long d, cl_int *error)
{
    return finish(NULL, CL_INVALID_VALUE, error);
}

/* Stands in for a function that returns an object, with that many parameters. */
#define NO_OBJECT(count, ...)                                                                      \
    static void *no_object_##count(__VA_ARGS__, cl_int *error)                                     \
    {                                                                                              \
        return finish(NULL, CL_INVALID_OPERATION, error);                                          \
    }
NO_OBJECT(2, long a)
NO_OBJECT(3, long a, long b)
NO_OBJECT(4, long a, long b, long c)
NO_OBJECT(5, long a, long b, long c, long d)
NO_OBJECT(6, long a, long b, long c, long d, long e)
NO_OBJECT(7, long a, long b, long c, long d, long e, long f)
NO_OBJECT(8, long a, long b, long c, long d, long e, long f, long g)
NO_OBJECT(10, long a, long b, long c, long d, long e, long f, long g, long h, long i)
NO_OBJECT(12, long a, long b, long c, long d, long e, long f, long g, long h, long i, long j, long k)

#define OWN(name) .name = name
#define OTHER(name, function) .name = (void *)function
#define NONE(name) OTHER(name, unsupported)

const cl_icd_dispatch dispatch = {
    OWN(clGetPlatformIDs), OWN(clGetPlatformInfo), OWN(clGetDeviceIDs), OWN(clGetDeviceInfo),
    OWN(clCreateContext), OWN(clCreateContextFromType), OWN(clRetainContext), OWN(clReleaseContext),
    OWN(clGetContextInfo), OWN(clCreateCommandQueue), OWN(clRetainCommandQueue),
    OWN(clReleaseCommandQueue), OWN(clGetCommandQueueInfo), OWN(clCreateBuffer),
    OWN(clRetainMemObject), OWN(clReleaseMemObject), OWN(clGetMemObjectInfo),
    OWN(clCreateProgramWithSource), OWN(clCreateProgramWithBinary), OWN(clRetainProgram),
    OWN(clReleaseProgram), OWN(clBuildProgram), OWN(clGetProgramInfo), OWN(clGetProgramBuildInfo),
    OWN(clCreateKernel), OWN(clCreateKernelsInProgram), OWN(clRetainKernel), OWN(clReleaseKernel),
    OWN(clSetKernelArg), OWN(clGetKernelInfo), OWN(clGetKernelWorkGroupInfo), OWN(clWaitForEvents),
    OWN(clGetEventInfo), OWN(clRetainEvent), OWN(clReleaseEvent), OWN(clGetEventProfilingInfo),
    OWN(clFlush), OWN(clFinish), OWN(clEnqueueReadBuffer), OWN(clEnqueueWriteBuffer),
    OWN(clEnqueueCopyBuffer), OWN(clEnqueueMapBuffer), OWN(clEnqueueUnmapMemObject),
    OWN(clEnqueueNDRangeKernel), OWN(clEnqueueTask), OWN(clEnqueueMarker),
    OWN(clEnqueueWaitForEvents), OWN(clEnqueueBarrier), OWN(clSetEventCallback),
    OWN(clCreateSubBuffer), OWN(clSetMemObjectDestructorCallback), OWN(clCreateUserEvent),
    OWN(clSetUserEventStatus), OWN(clEnqueueReadBufferRect), OWN(clEnqueueWriteBufferRect),
    OWN(clEnqueueCopyBufferRect), OWN(clRetainDevice), OWN(clReleaseDevice), OWN(clCompileProgram),
    OWN(clLinkProgram), OWN(clGetKernelArgInfo), OWN(clEnqueueFillBuffer),
    OWN(clEnqueueMigrateMemObjects), OWN(clEnqueueMarkerWithWaitList),
    OWN(clEnqueueBarrierWithWaitList), OWN(clCreateCommandQueueWithProperties),
    OWN(clGetExtensionFunctionAddress), OWN(clGetExtensionFunctionAddressForPlatform),
    OWN(clGetSupportedImageFormats),

    OTHER(clUnloadCompiler, nothing), OTHER(clUnloadPlatformCompiler, nothing),
    OTHER(clSVMAlloc, nothing), OTHER(clSVMFree, nothing), OTHER(clCreateSubDevices, invalid_value),
    OTHER(clGetImageInfo, no_image), OTHER(clCreateProgramWithBuiltInKernels, no_built_in_kernels),
    OTHER(clCreateImage2D, no_object_8), OTHER(clCreateImage3D, no_object_10),
    OTHER(clCreateSampler, no_object_5), OTHER(clEnqueueMapImage, no_object_12),
    OTHER(clCreateFromGLBuffer, no_object_4), OTHER(clCreateFromGLTexture2D, no_object_6),
    OTHER(clCreateFromGLTexture3D, no_object_6), OTHER(clCreateFromGLRenderbuffer, no_object_4),
    OTHER(clCreateEventFromGLsyncKHR, no_object_3), OTHER(clCreateImage, no_object_6),
    OTHER(clCreateFromGLTexture, no_object_6), OTHER(clCreateFromEGLImageKHR, no_object_6),
    OTHER(clCreateEventFromEGLSyncKHR, no_object_4), OTHER(clCreatePipe, no_object_6),
    OTHER(clCreateSamplerWithProperties, no_object_3), OTHER(clCloneKernel, no_object_2),
    OTHER(clCreateProgramWithIL, no_object_4), OTHER(clCreateBufferWithProperties, no_object_6),
    OTHER(clCreateImageWithProperties, no_object_7),

    NONE(clSetCommandQueueProperty), NONE(clRetainSampler), NONE(clReleaseSampler),
    NONE(clGetSamplerInfo), NONE(clEnqueueReadImage), NONE(clEnqueueWriteImage),
    NONE(clEnqueueCopyImage), NONE(clEnqueueCopyImageToBuffer), NONE(clEnqueueCopyBufferToImage),
    NONE(clEnqueueNativeKernel), NONE(clGetGLObjectInfo), NONE(clGetGLTextureInfo),
    NONE(clEnqueueAcquireGLObjects), NONE(clEnqueueReleaseGLObjects), NONE(clGetGLContextInfoKHR),
    NONE(clCreateSubDevicesEXT), NONE(clRetainDeviceEXT), NONE(clReleaseDeviceEXT),
    NONE(clEnqueueFillImage), NONE(clEnqueueAcquireEGLObjectsKHR),
    NONE(clEnqueueReleaseEGLObjectsKHR), NONE(clGetPipeInfo), NONE(clEnqueueSVMFree),
    NONE(clEnqueueSVMMemcpy), NONE(clEnqueueSVMMemFill), NONE(clEnqueueSVMMap),
    NONE(clEnqueueSVMUnmap), NONE(clSetKernelArgSVMPointer), NONE(clSetKernelExecInfo),
    NONE(clGetKernelSubGroupInfoKHR), NONE(clEnqueueSVMMigrateMem), NONE(clGetDeviceAndHostTimer),
    NONE(clGetHostTimer), NONE(clGetKernelSubGroupInfo), NONE(clSetDefaultDeviceCommandQueue),
    NONE(clSetProgramReleaseCallback), NONE(clSetProgramSpecializationConstant),
    NONE(clSetContextDestructorCallback),
};
