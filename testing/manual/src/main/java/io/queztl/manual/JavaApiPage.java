package io.queztl.manual;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;

/** The public types of the libraries, from their sources and Javadoc. */
final class JavaApiPage {
    private final Markdown page = new Markdown();

    private JavaApiPage() {}

    static Markdown of(Path checkout) throws IOException {
        JavaApiPage api = new JavaApiPage();
        api.addPackage(checkout.resolve("frontends/library"), "io.queztl");
        api.addPackage(checkout.resolve("frontends/junit"), "io.queztl.junit");
        api.addPackage(checkout.resolve("frontends/testcontainers"), "io.queztl.testcontainers");
        return api.page;
    }

    private void addPackage(Path module, String name) throws IOException {
        page.heading(2, "Package " + name);
        try (Stream<Path> files =
                Files.list(module.resolve("src/main/java", name.replace('.', '/')))) {
            List<Path> sources =
                    files.filter(file -> file.toString().endsWith(".java")).sorted().toList();
            Declaration.parse(sources).forEach(each -> addType("", each, false));
        }
    }

    private void addType(String outer, Declaration declaration, boolean inInterface) {
        if (!(declaration.tree() instanceof ClassTree type)
                || !isPublic(type.getModifiers(), inInterface)) {
            return;
        }
        String name = outer + type.getSimpleName();
        page.heading(3, name);
        page.paragraph(Markdown.code(header(type)));
        page.paragraph(declaration.comment());
        boolean open = type.getKind() == Tree.Kind.INTERFACE;
        List<String> items = new ArrayList<>(declaration.tags());
        for (Declaration member : declaration.members()) {
            if (member.tree() instanceof MethodTree method
                    && isPublic(method.getModifiers(), open)) {
                items.add(item(signature(type, method), member));
            } else if (member.tree() instanceof VariableTree field
                    && isPublic(field.getModifiers(), open)) {
                items.add(item(field.getName().toString(), member));
            }
        }
        page.list(items);
        declaration.members().forEach(each -> addType(name + ".", each, open));
    }

    private static boolean isPublic(ModifiersTree modifiers, boolean inInterface) {
        return modifiers.getFlags().contains(Modifier.PUBLIC)
                || inInterface && !modifiers.getFlags().contains(Modifier.PRIVATE);
    }

    private static boolean isStatic(ModifiersTree modifiers) {
        return modifiers.getFlags().contains(Modifier.STATIC);
    }

    private static String header(ClassTree type) {
        String name = type.getSimpleName().toString();
        String header =
                switch (type.getKind()) {
                    case RECORD -> "record %s(%s)".formatted(name, components(type));
                    case ENUM -> "enum " + name;
                    case INTERFACE -> "interface " + name;
                    default -> "class " + name;
                };
        if (type.getExtendsClause() instanceof Tree parent) {
            header += " extends " + parent;
        }
        List<? extends Tree> interfaces = type.getImplementsClause();
        String keyword = type.getKind() == Tree.Kind.INTERFACE ? " extends " : " implements ";
        return interfaces.isEmpty() ? header : header + keyword + listed(interfaces);
    }

    private static String components(ClassTree type) {
        List<String> components = new ArrayList<>();
        for (Tree member : type.getMembers()) {
            if (member instanceof VariableTree field && !isStatic(field.getModifiers())) {
                components.add(
                        nullable(field.getModifiers()) + field.getType() + " " + field.getName());
            }
        }
        return listed(components);
    }

    private static String signature(ClassTree type, MethodTree method) {
        String name =
                method.getReturnType() instanceof Tree result
                        ? nullable(method.getModifiers()) + result + " " + method.getName()
                        : "new " + type.getSimpleName();
        return "%s%s(%s)%s"
                .formatted(
                        isStatic(method.getModifiers()) ? "static " : "",
                        name,
                        listed(method.getParameters()),
                        method.getThrows().isEmpty()
                                ? ""
                                : " throws " + listed(method.getThrows()));
    }

    private static String nullable(ModifiersTree modifiers) {
        return modifiers.toString().contains("@Nullable") ? "@Nullable " : "";
    }

    private static String listed(List<?> parts) {
        return parts.stream()
                .map(part -> part.toString().replaceAll("\\s+", " "))
                .collect(Collectors.joining(", "));
    }

    private static String item(String signature, Declaration member) {
        StringBuilder item = new StringBuilder(Markdown.code(signature));
        if (!member.comment().isEmpty()) {
            item.append("<br>").append(member.comment().replaceAll("\n+", " "));
        }
        member.tags().forEach(tag -> item.append("\n    - ").append(tag));
        return item.toString();
    }
}
