import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_boolean;
import static java.lang.constant.ConstantDescs.CD_int;

import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.attribute.RecordAttribute;
import java.lang.classfile.attribute.RecordComponentInfo;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodType;
import java.util.List;

/**
 * Gives a record's implicit {@code equals} and {@code hashCode} plain bytecode with the same
 * results. javac leaves them to a bootstrap method, which generates classes at the first call in
 * each JVM: hundreds in one start of a VM.
 */
record RecordMethods(ClassDesc type, List<RecordComponentInfo> components) {
    private static final ClassDesc OBJECTS = ClassDesc.of("java.util.Objects");
    private static final ClassDesc BOOTSTRAP = ClassDesc.of("java.lang.runtime.ObjectMethods");

    /** Returns a class file with such methods; the same one if it is no record's. */
    static byte[] inline(ClassFile compiler, byte[] content) {
        ClassModel model = compiler.parse(content);
        RecordAttribute record = model.findAttribute(Attributes.record()).orElse(null);
        if (record == null) {
            return content;
        }
        RecordMethods methods = new RecordMethods(model.thisClass().asSymbol(), record.components());
        return compiler.transformClass(model, (builder, element) -> {
            if (element instanceof MethodModel method && isImplicit(method)) {
                builder.withMethodBody(
                        method.methodName(),
                        method.methodType(),
                        method.flags().flagsMask(),
                        method.methodName().equalsString("equals")
                                ? methods::writeEquals
                                : methods::writeHashCode);
            } else {
                builder.with(element);
            }
        });
    }

    private static boolean isImplicit(MethodModel method) {
        return List.of("equals", "hashCode").contains(method.methodName().stringValue())
                && method.code().orElseThrow().elementStream()
                        .anyMatch(each -> each instanceof InvokeDynamicInstruction call
                                && call.bootstrapMethod().owner().equals(BOOTSTRAP));
    }

    private void writeEquals(CodeBuilder code) {
        Label same = code.newLabel();
        Label different = code.newLabel();
        code.aload(0).aload(1).if_acmpeq(same);
        code.aload(1).instanceOf(type).ifeq(different);
        for (RecordComponentInfo component : components) {
            String name = component.name().stringValue();
            ClassDesc kind = component.descriptorSymbol();
            code.aload(0).getfield(type, name, kind);
            code.aload(1).checkcast(type).getfield(type, name, kind);
            if (kind.isPrimitive()) {
                code.invokestatic(wrapper(kind), "compare", MethodTypeDesc.of(CD_int, kind, kind));
                code.ifne(different);
            } else {
                code.invokestatic(OBJECTS, "equals", MethodTypeDesc.of(CD_boolean, CD_Object, CD_Object));
                code.ifeq(different);
            }
        }
        code.labelBinding(same).iconst_1().ireturn();
        code.labelBinding(different).iconst_0().ireturn();
    }

    private void writeHashCode(CodeBuilder code) {
        code.iconst_0();
        for (RecordComponentInfo component : components) {
            ClassDesc kind = component.descriptorSymbol();
            code.bipush(31).imul().aload(0).getfield(type, component.name().stringValue(), kind);
            if (kind.isPrimitive()) {
                code.invokestatic(wrapper(kind), "hashCode", MethodTypeDesc.of(CD_int, kind));
            } else {
                code.invokestatic(OBJECTS, "hashCode", MethodTypeDesc.of(CD_int, CD_Object));
            }
            code.iadd();
        }
        code.ireturn();
    }

    private static ClassDesc wrapper(ClassDesc primitive) {
        Class<?> type = Class.forPrimitiveName(primitive.displayName());
        return ClassDesc.of(MethodType.methodType(type).wrap().returnType().getName());
    }
}
