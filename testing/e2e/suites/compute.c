/*
 * Keeps an OpenCL device busy until the file /stop exists, and checks every result: see GpuTest.
 * Each round uploads numbers, has a kernel advance a random number generator from each of them, and
 * reads them back. An argument chooses the device by a part of its name.
 */
#define CL_TARGET_OPENCL_VERSION 120
#include <CL/cl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ITEMS = 1 << 18, STEPS = 1000 };

static const char *source =
    "kernel void advance(global uint *x, uint steps) {"
    "    uint value = x[get_global_id(0)];"
    "    while (steps--) value = value * 1664525u + 1013904223u;"
    "    x[get_global_id(0)] = value;"
    "}";

static cl_uint numbers[ITEMS];

static void check(cl_int status, const char *what)
{
    if (status) printf("%s has failed: %d\n", what, status), exit(1);
}

int main(int count, char **words)
{
    cl_platform_id platforms[8];
    cl_uint found;
    cl_device_id device;
    cl_int status;
    char name[256];
    setvbuf(stdout, NULL, _IOLBF, 0);
    check(clGetPlatformIDs(8, platforms, &found), "platform");
    do {
        check(!found--, "the search for the device");
        check(clGetDeviceIDs(platforms[found], CL_DEVICE_TYPE_GPU, 1, &device, NULL), "device");
        check(clGetDeviceInfo(device, CL_DEVICE_NAME, sizeof name, name, NULL), "name");
    } while (count > 1 && !strstr(name, words[1]));
    puts(name);
    cl_context context = clCreateContext(NULL, 1, &device, NULL, NULL, NULL);
    cl_command_queue queue = clCreateCommandQueue(context, device, 0, NULL);
    cl_program program = clCreateProgramWithSource(context, 1, &source, NULL, NULL);
    check(clBuildProgram(program, 0, NULL, "", NULL, NULL), "build");
    cl_kernel kernel = clCreateKernel(program, "advance", NULL);
    cl_mem buffer = clCreateBuffer(context, 0, sizeof numbers, NULL, &status);
    check(status, "buffer");
    clSetKernelArg(kernel, 0, sizeof buffer, &buffer);
    clSetKernelArg(kernel, 1, sizeof(cl_uint), &(cl_uint){STEPS});

    /* All steps together are one multiplication and one addition. */
    cl_uint factor = 1, sum = 0;
    for (int i = 0; i < STEPS; i++) factor *= 1664525u, sum = sum * 1664525u + 1013904223u;
    for (cl_uint round = 1;; round++) {
        for (cl_uint i = 0; i < ITEMS; i++) numbers[i] = i + round;
        check(clEnqueueWriteBuffer(queue, buffer, 1, 0, sizeof numbers, numbers, 0, NULL, NULL), "write");
        check(clEnqueueNDRangeKernel(queue, kernel, 1, NULL, &(size_t){ITEMS}, NULL, 0, NULL, NULL), "run");
        check(clEnqueueReadBuffer(queue, buffer, 1, 0, sizeof numbers, numbers, 0, NULL, NULL), "read");
        for (cl_uint i = 0; i < ITEMS; i++) check(numbers[i] != (i + round) * factor + sum, "result");
        printf("round %u is right\n", round);
        if (!access("/stop", F_OK)) return puts("all right") < 0;
    }
}
