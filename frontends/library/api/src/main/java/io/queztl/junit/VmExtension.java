package io.queztl.junit;

import io.queztl.Vm;
import io.queztl.VmBuilder;
import java.util.function.Consumer;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

public final class VmExtension implements BeforeAllCallback, AfterAllCallback, ParameterResolver {
    private VmExtension() {}

    public static native VmExtension of(VmBuilder builder);

    public static native VmExtension of(VmBuilder builder, Consumer<Vm> preparation);

    public native void beforeAll(ExtensionContext context);

    public native void afterAll(ExtensionContext context);

    public native boolean supportsParameter(ParameterContext parameter, ExtensionContext context);

    public native Object resolveParameter(ParameterContext parameter, ExtensionContext context);
}
