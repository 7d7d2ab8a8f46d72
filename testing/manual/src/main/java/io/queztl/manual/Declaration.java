package io.queztl.manual;

import com.sun.source.doctree.DocCommentTree;
import com.sun.source.doctree.DocTree;
import com.sun.source.doctree.LinkTree;
import com.sun.source.doctree.LiteralTree;
import com.sun.source.doctree.ParamTree;
import com.sun.source.doctree.ReturnTree;
import com.sun.source.doctree.TextTree;
import com.sun.source.doctree.ThrowsTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.DocTrees;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * A type, method or field of a Java source, with its Javadoc as Markdown.
 *
 * @param tags what the Javadoc says of parameters, the result and exceptions
 */
record Declaration(Tree tree, String comment, List<String> tags, List<Declaration> members) {
    /** Returns the top-level types of some sources, which are parsed but not compiled. */
    static List<Declaration> parse(List<Path> sources) throws IOException {
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (StandardJavaFileManager files =
                compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            var units = files.getJavaFileObjectsFromPaths(sources);
            JavacTask task = (JavacTask) compiler.getTask(null, files, null, null, null, units);
            List<Declaration> types = new ArrayList<>();
            for (CompilationUnitTree unit : task.parse()) {
                for (Tree type : unit.getTypeDecls()) {
                    types.add(of(DocTrees.instance(task), new TreePath(new TreePath(unit), type)));
                }
            }
            return types;
        }
    }

    private static Declaration of(DocTrees trees, TreePath path) {
        List<Declaration> members = new ArrayList<>();
        if (path.getLeaf() instanceof ClassTree type) {
            type.getMembers().forEach(each -> members.add(of(trees, new TreePath(path, each))));
        }
        DocCommentTree doc = trees.getDocCommentTree(path);
        if (doc == null) {
            return new Declaration(path.getLeaf(), "", List.of(), members);
        }
        List<String> tags = doc.getBlockTags().stream().map(Declaration::markdown).toList();
        return new Declaration(path.getLeaf(), joined(doc.getFullBody()), tags, members);
    }

    private static String joined(List<? extends DocTree> parts) {
        String text = parts.stream().map(Declaration::markdown).collect(Collectors.joining());
        return text.replaceAll(" +\n", "\n").replaceAll("\n{3,}", "\n\n").strip();
    }

    private static String markdown(DocTree part) {
        return switch (part) {
            case TextTree text -> Markdown.plain(text.getBody().replaceAll("\\s+", " "));
            case LiteralTree literal -> code(literal.getBody().getBody());
            case LinkTree link when !link.getLabel().isEmpty() -> joined(link.getLabel());
            case LinkTree link ->
                    code(link.getReference().toString().replaceFirst("^#", "").replace('#', '.'));
            case ParamTree tag -> "`%s`: %s".formatted(tag.getName(), joined(tag.getDescription()));
            case ReturnTree tag -> "Returns " + joined(tag.getDescription());
            case ThrowsTree tag ->
                    "Throws %s %s".formatted(tag.getExceptionName(), joined(tag.getDescription()));
            default -> part.toString().replaceFirst("^</?(p|pre)>$", "\n\n");
        };
    }

    /** Code whose closing brace has its own line is a block. */
    private static String code(String text) {
        return text.matches("(?s).*\n *")
                ? "```text\n%s\n```".formatted(text.stripIndent().strip())
                : Markdown.code(text.strip().replaceAll("\\s+", " "));
    }
}
