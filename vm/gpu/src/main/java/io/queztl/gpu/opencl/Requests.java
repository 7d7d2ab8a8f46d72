package io.queztl.gpu.opencl;

import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.BuildOptions;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Source;
import io.queztl.gpu.opencl.Device.Binding;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Decodes requests, checks them, and carries them out on a device. */
final class Requests {
    static final int PROTOCOL_VERSION = 1;

    private static final int PIECE = 256 << 10;
    private static final int MAX_PATTERN = 128;
    private static final int MAX_PATH = 4096;
    private static final int MAX_OBJECTS = 1024;
    static final int POINTER = 0, LOCAL = 1, VALUE = 2;

    private final @Nullable OpenClCompiler clang;

    /**
     * @param clang null for a lender, which gets executables only
     */
    Requests(@Nullable OpenClCompiler clang) {
        this.clang = clang;
    }

    /** Serves any request but RUN, which has {@link #launch}. */
    Message serve(Operation operation, Fields in, Session session) {
        Resources resources = session.resources;
        Device device = resources.device();
        switch (operation) {
            case HELLO -> {
                Refusal.require(in.int32() == PROTOCOL_VERSION, Status.INVALID_OPERATION);
                resources.choose(in.int32());
                return resources.device().info().reply();
            }
            case ALLOCATE -> {
                int handle = resources.nextHandle();
                resources.allocate(handle, in.int64(), 0);
                return Message.success().int32(handle);
            }
            case FREE -> resources.free(in.int32());
            case WRITE -> beginTransfer(session, in.int32(), in.int64(), session.left);
            case READ -> {
                return Message.success()
                        .data(beginTransfer(session, in.int32(), in.int64(), in.int64()));
            }
            case COPY ->
                    copy(resources, in.int32(), in.int64(), in.int32(), in.int64(), in.int64());
            case FILL -> fill(resources, in.int32(), in.int64(), in.int64(), in.block());
            case COMPILE -> {
                return reply(device, device.compile(clang(), source(in)), Binary.OBJECT);
            }
            case LINK -> {
                return link(device, in);
            }
            case LOAD -> {
                return load(resources, in.block());
            }
            case UNLOAD -> resources.removeProgram(in.int32());
            case RUN -> throw new IllegalArgumentException("a launch has no reply yet");
        }
        return Message.success();
    }

    private OpenClCompiler clang() {
        if (clang == null) {
            throw new Refusal(Status.INVALID_OPERATION, "");
        }
        return clang;
    }

    private static long beginTransfer(Session session, int handle, long offset, long size) {
        session.resources.buffer(handle, offset, size);
        session.handle = handle;
        session.offset = offset;
        return size;
    }

    private static void copy(
            Resources resources, int source, long from, int target, long to, long size) {
        Device.Buffer reader = resources.buffer(source, from, size);
        Device.Buffer writer = resources.buffer(target, to, size);
        MemorySegment piece = MemorySegment.ofArray(new byte[(int) Math.min(size, PIECE)]);
        for (long done = 0; done < size; done += PIECE) {
            MemorySegment part = piece.asSlice(0, Math.min(PIECE, size - done));
            reader.read(from + done, part);
            writer.write(to + done, part);
        }
    }

    private static void fill(
            Resources resources, int handle, long offset, long size, byte[] pattern) {
        Device.Buffer buffer = resources.buffer(handle, offset, size);
        Refusal.require(
                Integer.bitCount(pattern.length) == 1 && pattern.length <= MAX_PATTERN,
                Status.INVALID_VALUE);
        byte[] piece = new byte[(int) Math.min(size, PIECE)];
        for (int i = 0; i < piece.length; i++) {
            piece[i] = pattern[i & pattern.length - 1];
        }
        for (long done = 0; done < size; done += PIECE) {
            buffer.write(
                    offset + done,
                    MemorySegment.ofArray(piece).asSlice(0, Math.min(PIECE, size - done)));
        }
    }

    private static Source source(Fields in) {
        BuildOptions options = options(in, BuildOptions::parse);
        Source source = new Source(options, path(in), in.block(), new TreeMap<>(), new TreeSet<>());
        for (int left = in.count(Source.MAX_PATHS); left > 0; left--) {
            String path = path(in);
            boolean present = in.int32() != 0;
            byte[] content = in.block();
            if (present) {
                source.files().putIfAbsent(path, content);
            } else {
                source.absent().add(path);
            }
        }
        return source;
    }

    private static String path(Fields in) {
        String path = in.text();
        Refusal.require(path.length() <= MAX_PATH, Status.INVALID_VALUE);
        return Source.resolve("/", path);
    }

    private static <T> T options(Fields in, Function<String, T> parser) {
        try {
            return parser.apply(in.text());
        } catch (IllegalArgumentException e) {
            throw new Refusal(Status.INVALID_OPTIONS, "error: " + e.getMessage() + "\n");
        }
    }

    private Message link(Device device, Fields in) {
        boolean library = options(in, BuildOptions::createsLibrary);
        List<byte[]> objects = new ArrayList<>();
        for (int left = in.count(MAX_OBJECTS); left > 0; left--) {
            objects.add(
                    Binary.read(in.block(), device.format(), Binary.OBJECT | Binary.LIBRARY)
                            .code());
        }
        Refusal.require(!objects.isEmpty(), Status.INVALID_VALUE);
        return reply(
                device,
                device.link(clang(), objects, library),
                library ? Binary.LIBRARY : Binary.EXECUTABLE);
    }

    private static Message reply(Device device, Build build, int type) {
        if (build.hasFailed()) {
            throw new Refusal(Status.BUILD_FAILURE, build.log());
        }
        if (build.needed().isEmpty()) {
            return Message.success()
                    .text(build.log())
                    .block(new Binary(device.format(), type, build.code()).bytes());
        }
        Message reply = new Message(Status.FILES_NEEDED).int32(build.needed().size());
        build.needed().forEach(reply::text);
        return reply;
    }

    private static Message load(Resources resources, byte[] binary) {
        int handle = resources.nextHandle();
        resources.addProgram(
                handle, Binary.read(binary, resources.device().format(), Binary.EXECUTABLE).code());
        try {
            List<Device.Function> functions = resources.module(handle).functions();
            Message reply = Message.success().text("").int32(handle).int32(functions.size());
            functions.forEach(function -> describe(function, reply));
            return reply;
        } catch (RuntimeException e) {
            resources.removeProgram(handle);
            throw e;
        }
    }

    private static void describe(Device.Function function, Message out) {
        out.text(function.name());
        function.required().forEach(out::int32);
        out.int32(function.mostItems())
                .int64(function.localBytes())
                .int64(function.privateBytes())
                .int32(function.parameters().size());
        for (Device.Parameter each : function.parameters()) {
            out.int32(each.space())
                    .int32(each.size())
                    .text(each.name())
                    .text(each.type())
                    .int32(each.qualifiers());
        }
    }

    /** Prepares the launch that a RUN asks for. */
    static Device.Execution launch(Fields in, Resources resources) {
        Device.Module module = resources.module(in.int32());
        int kernel = in.int32();
        Refusal.require(kernel >= 0 && kernel < module.functions().size(), Status.INVALID_KERNEL);
        int dimensions = in.int32();
        Refusal.require(dimensions >= 1 && dimensions <= 3, Status.INVALID_DIMENSION);
        Device.Range range =
                new Device.Range(new long[dimensions], new long[dimensions], new long[dimensions]);
        for (int i = 0; i < dimensions; i++) {
            range.offset()[i] = in.int64();
            range.global()[i] = in.int64();
            range.local()[i] = in.int64();
            Refusal.require(range.global()[i] > 0, Status.INVALID_VALUE);
        }
        List<Binding> arguments = new ArrayList<>();
        for (Device.Parameter parameter : module.functions().get(kernel).parameters()) {
            arguments.add(argument(in, parameter, resources));
        }
        return module.launch(kernel, range, arguments);
    }

    private static Binding argument(Fields in, Device.Parameter parameter, Resources resources) {
        int kind =
                switch (parameter.space()) {
                    case Device.Parameter.PRIVATE -> VALUE;
                    case Device.Parameter.LOCAL -> LOCAL;
                    default -> POINTER;
                };
        Refusal.require(in.int32() == kind, Status.INVALID_ARGUMENTS);
        if (kind != POINTER) {
            return kind == VALUE ? new Binding.Value(in.block()) : new Binding.Local(in.int64());
        }
        int handle = in.int32();
        long offset = in.int64();
        return new Binding.Pointer(
                handle == 0 ? null : resources.buffer(handle, offset, 1), offset);
    }
}
