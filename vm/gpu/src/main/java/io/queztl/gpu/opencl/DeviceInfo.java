package io.queztl.gpu.opencl;

import io.queztl.gpu.device.Limits;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.regex.Pattern;

/**
 * The answers to {@code clGetDeviceInfo} (OpenCL 1.2, table 4.3), which start as the simulator's.
 */
final class DeviceInfo {
    /**
     * A line for each property: its number, its name without {@code CL_DEVICE_}, and its value as
     * text or as a number of 4 or 8 bytes. A star marks those that a host's device answers itself.
     */
    private static final String TABLE =
            """
            1000 TYPE 8 4
            1001 VENDOR_ID* 4 0x1af4
            1002 MAX_COMPUTE_UNITS* 4 {units}
            1003 MAX_WORK_ITEM_DIMENSIONS 4 3
            1004 MAX_WORK_GROUP_SIZE* 8 {items}
            1005 MAX_WORK_ITEM_SIZES* 8 {items} {items} {items}
            1006 PREFERRED_VECTOR_WIDTH_CHAR* 4 1
            1007 PREFERRED_VECTOR_WIDTH_SHORT* 4 1
            1008 PREFERRED_VECTOR_WIDTH_INT* 4 1
            1009 PREFERRED_VECTOR_WIDTH_LONG* 4 1
            100a PREFERRED_VECTOR_WIDTH_FLOAT* 4 1
            100b PREFERRED_VECTOR_WIDTH_DOUBLE* 4 1
            100c MAX_CLOCK_FREQUENCY* 4 1000
            100d ADDRESS_BITS* 4 64
            100e MAX_READ_IMAGE_ARGS 4 0
            100f MAX_WRITE_IMAGE_ARGS 4 0
            1010 MAX_MEM_ALLOC_SIZE 8 {largest}
            1011 IMAGE2D_MAX_WIDTH 8 0
            1012 IMAGE2D_MAX_HEIGHT 8 0
            1013 IMAGE3D_MAX_WIDTH 8 0
            1014 IMAGE3D_MAX_HEIGHT 8 0
            1015 IMAGE3D_MAX_DEPTH 8 0
            1016 IMAGE_SUPPORT 4 0
            1017 MAX_PARAMETER_SIZE* 8 {arguments}
            1018 MAX_SAMPLERS 4 0
            1019 MEM_BASE_ADDR_ALIGN* 4 1024
            101a MIN_DATA_TYPE_ALIGN_SIZE 4 128
            101b SINGLE_FP_CONFIG* 8 0xa7
            101c GLOBAL_MEM_CACHE_TYPE* 4 2
            101d GLOBAL_MEM_CACHELINE_SIZE* 4 64
            101e GLOBAL_MEM_CACHE_SIZE* 8 0x100000
            101f GLOBAL_MEM_SIZE 8 {memory}
            1020 MAX_CONSTANT_BUFFER_SIZE* 8 {largest}
            1021 MAX_CONSTANT_ARGS* 4 64
            1022 LOCAL_MEM_TYPE* 4 1
            1023 LOCAL_MEM_SIZE* 8 {local}
            1024 ERROR_CORRECTION_SUPPORT* 4 0
            1025 PROFILING_TIMER_RESOLUTION 8 1
            1026 ENDIAN_LITTLE 4 1
            1027 AVAILABLE 4 1
            1028 COMPILER_AVAILABLE 4 1
            1029 EXECUTION_CAPABILITIES 8 1
            102a QUEUE_PROPERTIES 8 2
            102b NAME* text Queztl GPU simulator
            102c VENDOR* text Queztl
            102d DRIVER_VERSION text 1.0
            102e PROFILE text FULL_PROFILE
            102f VERSION text OpenCL 1.2 Queztl
            1030 EXTENSIONS text cl_khr_icd {extensions}
            1032 DOUBLE_FP_CONFIG* 8 0x3f
            1033 HALF_FP_CONFIG 8 0
            1034 PREFERRED_VECTOR_WIDTH_HALF 4 0
            1035 HOST_UNIFIED_MEMORY 4 0
            1036 NATIVE_VECTOR_WIDTH_CHAR* 4 1
            1037 NATIVE_VECTOR_WIDTH_SHORT* 4 1
            1038 NATIVE_VECTOR_WIDTH_INT* 4 1
            1039 NATIVE_VECTOR_WIDTH_LONG* 4 1
            103a NATIVE_VECTOR_WIDTH_FLOAT* 4 1
            103b NATIVE_VECTOR_WIDTH_DOUBLE* 4 1
            103c NATIVE_VECTOR_WIDTH_HALF 4 0
            103d OPENCL_C_VERSION text OpenCL C 1.2 Queztl
            103e LINKER_AVAILABLE 4 1
            103f BUILT_IN_KERNELS text
            1040 IMAGE_MAX_BUFFER_SIZE 8 0
            1041 IMAGE_MAX_ARRAY_SIZE 8 0
            1042 PARENT_DEVICE 8 0
            1043 PARTITION_MAX_SUB_DEVICES 4 0
            1044 PARTITION_PROPERTIES 8 0
            1045 PARTITION_AFFINITY_DOMAIN 8 0
            1046 PARTITION_TYPE 8
            1047 REFERENCE_COUNT 4 1
            1048 PREFERRED_INTEROP_USER_SYNC 4 1
            1049 PRINTF_BUFFER_SIZE 8 {printed}
            """;

    private static final int NAME = 0x102b;

    private final SortedMap<Integer, byte[]> values = new TreeMap<>();
    private final List<Integer> ofHardware = new ArrayList<>();

    DeviceInfo(long memoryBytes, List<String> extensions) {
        Map<String, Object> known =
                Map.of(
                        "units",
                        Limits.COMPUTE_UNITS,
                        "items",
                        Limits.GROUP_ITEMS,
                        "arguments",
                        Limits.ARGUMENT_BYTES,
                        "local",
                        Limits.LOCAL_BYTES,
                        "printed",
                        Limits.PRINTF_BYTES,
                        "memory",
                        memoryBytes,
                        "largest",
                        memoryBytes / 2,
                        "extensions",
                        String.join(" ", extensions));
        String table =
                Pattern.compile("\\{(\\w+)}")
                        .matcher(TABLE)
                        .replaceAll(name -> String.valueOf(known.get(name.group(1))));
        for (String line : table.lines().toList()) {
            List<String> words = List.of(line.split(" "));
            int number = Integer.parseInt(words.getFirst(), 16);
            values.put(number, encode(words.get(2), words.subList(3, words.size())));
            if (words.get(1).endsWith("*")) {
                ofHardware.add(number);
            }
        }
    }

    private static byte[] encode(String type, List<String> words) {
        if (type.equals("text")) {
            return (String.join(" ", words) + '\0').getBytes(StandardCharsets.UTF_8);
        }
        int width = Integer.parseInt(type);
        ByteBuffer bytes = Message.buffer(width * words.size());
        words.forEach(word ->
                bytes.put(Message.buffer(Long.BYTES).putLong(Long.decode(word)).array(), 0, width));
        return bytes.array();
    }

    /** Replaces the properties of the hardware by another device's. */
    DeviceInfo describing(IntFunction<byte[]> device) {
        ofHardware.forEach(number -> values.put(number, device.apply(number)));
        return this;
    }

    /** Adds a node to the simulator's name. */
    DeviceInfo on(String node) {
        values.put(NAME, encode("text", List.of("Queztl GPU simulator on", node)));
        return this;
    }

    /** The reply to HELLO. */
    Message reply() {
        Message reply = Message.success().int32(values.size());
        values.forEach((number, value) -> reply.int32(number).block(value));
        return reply;
    }
}
