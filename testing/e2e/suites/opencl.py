"""Uses OpenCL through pyopencl, and prints 'all right' if every result is. See OpenClDriverTest."""
import os
import sys
import tempfile
import threading
import warnings

import numpy as np
import pyopencl as cl

warnings.simplefilter("ignore")
context = cl.Context(dev_type=cl.device_type.GPU)
device = context.devices[0]
queue = cl.CommandQueue(context, properties=cl.command_queue_properties.PROFILING_ENABLE)
flags = cl.mem_flags
print(device.name, flush=True)


def upload(array):
    return cl.Buffer(context, flags.COPY_HOST_PTR, hostbuf=array)


def download(buffer, dtype=np.int32):
    array = np.empty(buffer.size // np.dtype(dtype).itemsize, dtype)
    cl.enqueue_copy(queue, array, buffer)
    return array


def failure(action):
    try:
        action()
    except cl.Error as error:
        return str(error)
    sys.exit("an error was expected")


numbers = np.arange(1 << 18, dtype=np.int32)

# Headers of the guest, one of them named by a macro; local memory, barriers and atomics.
with tempfile.TemporaryDirectory() as folder:
    os.mkdir(folder + "/sub")
    for name, text in {"sub/a.h": '#include "b.h"', "sub/b.h": "#define FACTOR 3"}.items():
        with open(f"{folder}/{name}", "w") as file:
            file.write(text)
    program = cl.Program(context, """
        #define HEADER <sub/a.h>
        #include HEADER
        kernel void scale(global int *x, int add) { x[get_global_id(0)] = x[get_global_id(0)] * FACTOR + add; }
        kernel void sum(global const int *x, local int *part, global int *total) {
            int i = get_local_id(0);
            part[i] = x[get_global_id(0)] & 255;
            for (int step = get_local_size(0) / 2; step; step /= 2) {
                barrier(CLK_LOCAL_MEM_FENCE);
                if (i < step) part[i] += part[i + step];
            }
            if (!i) atomic_add(total, part[0]);
        }""").build(["-I", folder])
data, total = upload(numbers), upload(np.zeros(1, np.int32))
done = program.scale(queue, numbers.shape, None, data, np.int32(1))
assert (download(data) == numbers * 3 + 1).all() and done.profile.end > done.profile.start
program.sum(queue, (4096,), (64,), data, cl.LocalMemory(256), total)
assert download(total)[0] == ((numbers[:4096] * 3 + 1) & 255).sum()
assert program.sum.get_arg_info(1, cl.kernel_arg_info.TYPE_NAME) == "int*"

# A stored binary, and a sub-buffer.
again = cl.Program(context, [device], program.binaries).build()
data = upload(numbers[:1024])
again.scale(queue, (4,), None, data.get_sub_region(1024, 16), np.int32(0))
assert list(download(data)[255:261]) == [255, 768, 771, 774, 777, 260]

# Fill, copy, rectangles and mappings.
cl.enqueue_fill_buffer(queue, data, np.int32(7), 0, 16)
cl.enqueue_copy(queue, data, data, byte_count=8, src_offset=0, dst_offset=32)
corner = np.zeros((2, 2), np.int32)
cl.enqueue_copy(queue, corner, data, buffer_origin=(4, 1), host_origin=(0, 0), region=(8, 2), buffer_pitches=(16,))
assert corner.tolist() == [[5, 6], [7, 10]]
view, _ = cl.enqueue_map_buffer(queue, data, cl.map_flags.WRITE, 4, (2,), np.int32)
view += 1
view.base.release(queue)
assert list(download(data)[:4]) == [7, 8, 8, 7]

# A command waits for a user event, which another thread completes.
gate = cl.UserEvent(context)
late = cl.enqueue_fill_buffer(queue, total, np.int32(42), 0, 4, wait_for=[gate])
assert late.command_execution_status != cl.command_execution_status.COMPLETE
threading.Timer(0.01, gate.set_status, [cl.command_execution_status.COMPLETE]).start()
assert download(total)[0] == 42

# Separate compilation, with doubles.
parts = [cl.Program(context, text).compile() for text in (
    "double root(double x) { return sqrt(x); }",
    "double root(double); kernel void k(global double *x) { *x = root(*x); }")]
data = upload(np.array([2.0]))
cl.link_program(context, parts).k(queue, (1,), None, data)
assert download(data, np.float64)[0] == 2 ** 0.5

assert "undeclared identifier 'y'" in failure(cl.Program(context, "kernel void k() { y++; }").build)
assert "INVALID_BUFFER_SIZE" in failure(lambda: cl.Buffer(context, 0, 1 << 40))
print("all right")
