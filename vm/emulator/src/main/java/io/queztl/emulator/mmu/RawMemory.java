package io.queztl.emulator.mmu;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_byte;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_short;
import static java.lang.constant.ConstantDescs.CD_void;
import static java.lang.constant.ConstantDescs.CLASS_INIT_NAME;
import static java.lang.constant.ConstantDescs.DEFAULT_NAME;
import static java.lang.constant.ConstantDescs.INIT_NAME;
import static java.lang.constant.ConstantDescs.MTD_void;

import io.queztl.emulator.jvm.ArrayLayout;
import io.queztl.emulator.jvm.HotSpot;
import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassFile;
import java.lang.classfile.TypeKind;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.DynamicConstantDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Field;

/**
 * Little-endian accesses to host memory by address. A memory segment's accessors take so long to
 * compile that compilation dominates the run time of a short-lived guest; these are one machine
 * instruction in both HotSpot compilers. The caller must ensure that the address is in guest RAM.
 *
 * <p>The usual implementation is generated at run time from {@code sun.misc.Unsafe}, which {@code
 * javac} does not let a program name without a warning. Where the JVM denies or lacks its memory
 * access (JEP 471), {@link RawMemoryOfSegment} takes its place.
 */
public abstract class RawMemory {
    /** Offset of the first element of an array of longs from the object, in bytes. */
    static final int ARRAY = ArrayLayout.LONG_BASE;

    /** Accesses to this process's own memory. */
    public static final RawMemory HOST = choose();

    /** For the implementations in this package. */
    RawMemory() {}

    /** Reads a byte. */
    public abstract byte getByte(long address);

    /** Reads two bytes. */
    public abstract short getShort(long address);

    /** Reads four bytes. */
    public abstract int getInt(long address);

    /** Reads eight bytes. */
    public abstract long getLong(long address);

    /** Writes a byte. */
    public abstract void putByte(long address, byte value);

    /** Writes two bytes. */
    public abstract void putShort(long address, short value);

    /** Writes four bytes. */
    public abstract void putInt(long address, int value);

    /** Writes eight bytes. */
    public abstract void putLong(long address, long value);

    /** Reads an array element at a byte offset from the object, without a bounds check. */
    public abstract long get(long[] array, long offset);

    private static RawMemory choose() {
        try {
            RawMemory memory = generate();
            // A denied or removed method fails only when it is called.
            long _ = memory.get(new long[1], ARRAY);
            return memory;
        } catch (ReflectiveOperationException | UnsupportedOperationException | LinkageError e) {
            return RawMemoryOfSegment.create();
        }
    }

    private static RawMemory generate() throws ReflectiveOperationException {
        // Each method of the public class checks a switch and calls the internal one, which doubles
        // the work of C1 and of its code.
        boolean internal =
                "allow".equals(System.getProperty("sun.misc.unsafe.memory.access"))
                        && HotSpot.INTERNALS;
        Field unsafe =
                Class.forName("sun.misc.Unsafe")
                        .getDeclaredField(internal ? "theInternalUnsafe" : "theUnsafe");
        unsafe.setAccessible(true);
        byte[] bytes =
                ClassFile.of()
                        .build(
                                ClassDesc.of(RawMemory.class.getName() + "OfHost"),
                                c -> write(c, ClassDesc.of(unsafe.getType().getName())));
        return (RawMemory)
                MethodHandles.lookup()
                        .defineHiddenClassWithClassData(bytes, unsafe.get(null), true)
                        .lookupClass()
                        .getDeclaredConstructor()
                        .newInstance();
    }

    private static void write(ClassBuilder c, ClassDesc unsafe) {
        ClassDesc name = ClassDesc.of(RawMemory.class.getName() + "OfHost");
        ClassDesc parent = ClassDesc.of(RawMemory.class.getName());
        DynamicConstantDesc<?> data =
                DynamicConstantDesc.ofNamed(
                        ConstantDescs.ofConstantBootstrap(
                                ConstantDescs.CD_MethodHandles, "classData", CD_Object),
                        DEFAULT_NAME,
                        unsafe);
        c.withFlags(ClassFile.ACC_FINAL | ClassFile.ACC_SUPER).withSuperclass(parent);
        c.withField("unsafe", unsafe, ClassFile.ACC_STATIC | ClassFile.ACC_FINAL);
        c.withMethodBody(
                CLASS_INIT_NAME,
                MTD_void,
                ClassFile.ACC_STATIC,
                b -> b.ldc(data).putstatic(name, "unsafe", unsafe).return_());
        c.withMethodBody(
                INIT_NAME,
                MTD_void,
                0,
                b -> b.aload(0).invokespecial(parent, INIT_NAME, MTD_void).return_());
        elements(c, name, unsafe);
        accesses(c, name, unsafe, "Byte", CD_byte);
        accesses(c, name, unsafe, "Short", CD_short);
        accesses(c, name, unsafe, "Int", CD_int);
        accesses(c, name, unsafe, "Long", CD_long);
    }

    private static void accesses(
            ClassBuilder c, ClassDesc name, ClassDesc unsafe, String width, ClassDesc type) {
        TypeKind kind = TypeKind.from(type);
        MethodTypeDesc get = MethodTypeDesc.of(type, CD_long);
        MethodTypeDesc put = MethodTypeDesc.of(CD_void, CD_long, type);
        c.withMethodBody(
                "get" + width,
                get,
                ClassFile.ACC_PUBLIC | ClassFile.ACC_FINAL,
                b ->
                        b.getstatic(name, "unsafe", unsafe)
                                .lload(1)
                                .invokevirtual(unsafe, "get" + width, get)
                                .return_(kind));
        c.withMethodBody(
                "put" + width,
                put,
                ClassFile.ACC_PUBLIC | ClassFile.ACC_FINAL,
                b ->
                        b.getstatic(name, "unsafe", unsafe)
                                .lload(1)
                                .loadLocal(kind, 3)
                                .invokevirtual(unsafe, "put" + width, put)
                                .return_());
    }

    private static void elements(ClassBuilder c, ClassDesc name, ClassDesc unsafe) {
        c.withMethodBody(
                "get",
                MethodTypeDesc.of(CD_long, CD_long.arrayType(), CD_long),
                ClassFile.ACC_PUBLIC | ClassFile.ACC_FINAL,
                b ->
                        b.getstatic(name, "unsafe", unsafe)
                                .aload(1)
                                .lload(2)
                                .invokevirtual(
                                        unsafe,
                                        "getLong",
                                        MethodTypeDesc.of(CD_long, CD_Object, CD_long))
                                .lreturn());
    }
}
