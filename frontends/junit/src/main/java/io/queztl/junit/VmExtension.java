package io.queztl.junit;

import io.queztl.Vm;
import io.queztl.VmBuilder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Boots a VM once for a class of tests, and gives each test with a {@link Vm} parameter a fresh
 * copy of it, which ends with the test:
 *
 * <pre>{@code
 * @RegisterExtension
 * static final VmExtension VMS =
 *         VmExtension.of(Vm.builder().image("alpine:3.20"), vm -> vm.exec("touch", "/ready"));
 *
 * @Test
 * void test(Vm vm) { ... }
 * }</pre>
 */
public final class VmExtension implements BeforeAllCallback, AfterAllCallback, ParameterResolver {
    private final VmBuilder builder;
    private final Consumer<Vm> preparation;
    private @Nullable Vm origin;

    private VmExtension(VmBuilder builder, Consumer<Vm> preparation) {
        this.builder = builder;
        this.preparation = preparation;
    }

    /** Returns an extension whose copies start from a guest that has booted. */
    public static VmExtension of(VmBuilder builder) {
        return of(builder, vm -> vm.exec("true"));
    }

    /**
     * Returns an extension whose copies start from a prepared guest.
     *
     * @param preparation runs once, before the first copy is made
     */
    public static VmExtension of(VmBuilder builder, Consumer<Vm> preparation) {
        return new VmExtension(builder, preparation);
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        Vm booted = builder.build().boot();
        origin = booted;
        preparation.accept(booted);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        Vm booted = origin;
        if (booted != null) {
            booted.close();
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Vm.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        Vm booted = origin;
        if (booted == null) {
            throw new IllegalStateException("the extension must be a static field of the class");
        }
        Vm copy = booted.fork();
        context.getStore(Namespace.create(VmExtension.class, context.getUniqueId()))
                .put(parameter.getIndex(), new Copy(copy));
        return copy;
    }

    /** Closed with the test's store; before JUnit 5.13 that needs the deprecated interface. */
    @SuppressWarnings("deprecation")
    private record Copy(Vm vm) implements AutoCloseable, ExtensionContext.Store.CloseableResource {
        @Override
        public void close() {
            vm.close();
        }
    }
}
