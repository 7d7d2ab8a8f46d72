/*
 * Times kernels on the first OpenCL device; GpuBench does the same on the simulator.
 * usage: run SOURCE FLOATS REPEATS [KERNEL N GLOBAL_X GLOBAL_Y LOCAL_X LOCAL_Y]...
 * Prints for each kernel: GPU NAME CHECKSUM LEAST_WALL_SECONDS MEAN_CPU_SECONDS
 */
#define CL_TARGET_OPENCL_VERSION 120
#include <CL/cl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static cl_int status;

static void check(cl_int result, const char *what) {
    if (result != CL_SUCCESS) {
        printf("%s has failed with error %d\n", what, result);
        exit(1);
    }
}

#define CALL(function, ...) check(function(__VA_ARGS__), #function)
#define CREATE(function, ...) ({ void *made = function(__VA_ARGS__, &status); check(status, #function); made; })

static double now(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int count, char **words) {
    static char text[1 << 16];
    const char *source = text;
    FILE *file = count > 3 ? fopen(words[1], "r") : NULL;
    check(!file || !fread(text, 1, sizeof text - 1, file), "reading the source");
    size_t floats = atol(words[2]), bytes = floats * sizeof(float);
    float *data = malloc(bytes), zero = 0;
    for (size_t i = 0; i < floats; i++) data[i] = ((unsigned)i * 2654435761u >> 22) / 256.0f;

    cl_platform_id platform;
    cl_device_id device;
    CALL(clGetPlatformIDs, 1, &platform, NULL);
    CALL(clGetDeviceIDs, platform, CL_DEVICE_TYPE_ALL, 1, &device, NULL);
    cl_context context = CREATE(clCreateContext, NULL, 1, &device, NULL, NULL);
    cl_command_queue queue = CREATE(clCreateCommandQueue, context, device, 0);
    cl_program program = CREATE(clCreateProgramWithSource, context, 1, &source, NULL);
    CALL(clBuildProgram, program, 0, NULL, "", NULL, NULL);
    cl_mem in = CREATE(clCreateBuffer, context, CL_MEM_COPY_HOST_PTR, bytes, data);
    cl_mem out = CREATE(clCreateBuffer, context, CL_MEM_READ_WRITE, bytes, NULL);

    for (char **item = words + 4; item + 6 <= words + count; item += 6) {
        cl_kernel kernel = CREATE(clCreateKernel, program, item[0]);
        int n = atoi(item[1]);
        size_t global[] = {atol(item[2]), atol(item[3])}, local[] = {atol(item[4]), atol(item[5])};
        CALL(clSetKernelArg, kernel, 0, sizeof out, &out);
        CALL(clSetKernelArg, kernel, 1, sizeof in, &in);
        CALL(clSetKernelArg, kernel, 2, sizeof n, &n);
        CALL(clEnqueueFillBuffer, queue, out, &zero, sizeof zero, 0, bytes, 0, NULL, NULL);
        /* The first run compiles the kernel, and gives the result. */
        CALL(clEnqueueNDRangeKernel, queue, kernel, 2, NULL, global, local, 0, NULL, NULL);
        CALL(clEnqueueReadBuffer, queue, out, CL_TRUE, 0, bytes, data, 0, NULL, NULL);
        double sum = 0, wall = INFINITY;
        for (size_t i = 0; i < floats; i++) sum += fabs(data[i]) * (1 + i % 7);
        double cpuBefore = now(CLOCK_PROCESS_CPUTIME_ID);
        int runs = 0;
        for (double end = now(CLOCK_MONOTONIC) + 1; runs < atoi(words[3]) || now(CLOCK_MONOTONIC) < end; runs++) {
            double wallBefore = now(CLOCK_MONOTONIC);
            CALL(clEnqueueNDRangeKernel, queue, kernel, 2, NULL, global, local, 0, NULL, NULL);
            CALL(clFinish, queue);
            wall = fmin(wall, now(CLOCK_MONOTONIC) - wallBefore);
        }
        double cpu = (now(CLOCK_PROCESS_CPUTIME_ID) - cpuBefore) / runs;
        printf("GPU %s %.17g %.9f %.9f\n", item[0], sum, wall, cpu);
        fflush(stdout);
    }
    return 0;
}
