import java.lang.classfile.Attributes;
import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.reflect.AccessFlag;
import java.util.ArrayList;
import java.util.List;

/**
 * Gives each {@code switch} over classes a plain method that finds its case. javac leaves that to
 * {@code SwitchBootstraps.typeSwitch}, which generates a class at the first call in each JVM, and
 * no AOT cache holds those.
 */
final class TypeSwitches {
    private static final ClassDesc BOOTSTRAP = ClassDesc.of("java.lang.runtime.SwitchBootstraps");
    private static final String PREFIX = "typeSwitch$";
    private static final int FLAGS =
            ClassFile.ACC_PRIVATE | ClassFile.ACC_STATIC | ClassFile.ACC_SYNTHETIC;

    private final ClassModel model;
    private final List<InvokeDynamicInstruction> calls = new ArrayList<>();

    private TypeSwitches(ClassModel model) {
        this.model = model;
    }

    /** Returns a class file with such methods; the same one if it has no such switch. */
    static byte[] inline(ClassFile compiler, byte[] content) {
        ClassModel model = compiler.parse(content);
        if (model.findAttribute(Attributes.bootstrapMethods()).stream()
                .flatMap(attribute -> attribute.bootstrapMethods().stream())
                .noneMatch(entry -> entry.bootstrapMethod().asSymbol().owner().equals(BOOTSTRAP))) {
            return content;
        }
        TypeSwitches switches = new TypeSwitches(model);
        return compiler.transformClass(
                model,
                ClassTransform.transformingMethodBodies(TypeSwitches::hasSwitch, switches::replace)
                        .andThen(ClassTransform.endHandler(switches::addMethods)));
    }

    private static boolean hasSwitch(MethodModel method) {
        return method.code().stream()
                .anyMatch(code -> code.elementStream().anyMatch(TypeSwitches::isSwitch));
    }

    /** Switches with a constant or a primitive type among their labels stay as they are. */
    private static boolean isSwitch(CodeElement element) {
        return element instanceof InvokeDynamicInstruction call
                && call.bootstrapMethod().owner().equals(BOOTSTRAP)
                && call.bootstrapMethod().methodName().equals("typeSwitch")
                && !call.typeSymbol().parameterType(0).isPrimitive()
                && call.bootstrapArgs().stream()
                        .allMatch(label -> label instanceof ClassDesc type && !type.isPrimitive());
    }

    private void replace(CodeBuilder code, CodeElement element) {
        if (element instanceof InvokeDynamicInstruction call && isSwitch(call)) {
            code.invokestatic(
                    model.thisClass().asSymbol(),
                    PREFIX + calls.size(),
                    call.typeSymbol(),
                    model.flags().has(AccessFlag.INTERFACE));
            calls.add(call);
        } else {
            code.with(element);
        }
    }

    private void addMethods(ClassBuilder builder) {
        for (int i = 0; i < calls.size(); i++) {
            List<ConstantDesc> labels = calls.get(i).bootstrapArgs();
            builder.withMethodBody(
                    PREFIX + i, calls.get(i).typeSymbol(), FLAGS, code -> writeSearch(code, labels));
        }
    }

    /**
     * The method gets a value and the first case to try. It returns -1 for null, the first case
     * that matches, or else the number of cases.
     */
    private static void writeSearch(CodeBuilder code, List<ConstantDesc> labels) {
        Label search = code.newLabel();
        code.aload(0).ifnonnull(search).iconst_m1().ireturn().labelBinding(search);
        for (int i = 0; i < labels.size(); i++) {
            Label next = code.newLabel();
            code.iload(1).loadConstant(i).if_icmpgt(next);
            code.aload(0).instanceOf((ClassDesc) labels.get(i)).ifeq(next);
            code.loadConstant(i).ireturn().labelBinding(next);
        }
        code.loadConstant(labels.size()).ireturn();
    }
}
