import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Threads that make the JVM use signals, patch its own code and move objects: compiled loops that
 * meet a null, divide by zero or overflow the stack, beside enough garbage for many collections.
 */
final class Traps {
    private static final AtomicLong SHARED = new AtomicLong();

    private record Node(long value, Node left, Node right) {}

    private static Node tree(int depth, long seed) {
        return depth == 0
                ? null
                : new Node(seed, tree(depth - 1, seed * 31 + 1), tree(depth - 1, seed * 37 + 2));
    }

    private static long sum(Node node) {
        return node == null ? 0 : node.value + 3 * sum(node.left) + 5 * sum(node.right);
    }

    private static long loop(Node node, int divisor, long x) {
        for (int i = 0; i < 500; i++) {
            x = x * 6364136223846793005L + node.value;
        }
        return x / divisor;
    }

    private static int recurse(int depth) {
        return recurse(depth + 1) + 1;
    }

    private static String work(int seed) {
        Node[] live = new Node[64];
        long hash = seed;
        int nulls = 0;
        int divisions = 0;
        int overflows = 0;
        for (int i = 1; i <= 20_000; i++) {
            Node node = tree(6, hash);
            live[i % live.length] = node;
            hash += sum(live[i * 7 % live.length]);
            try {
                hash = loop(i % 4000 == 0 ? null : node, i % 5001, hash);
                if (i % 9999 == 0) {
                    hash += recurse(0);
                }
            } catch (NullPointerException e) {
                nulls++;
            } catch (ArithmeticException e) {
                divisions++;
            } catch (StackOverflowError e) {
                overflows++;
            }
            SHARED.addAndGet(hash);
        }
        return nulls + " nulls, " + divisions + " divisions, " + overflows + " overflows, " + hash;
    }

    public static void main(String[] arguments) throws Exception {
        var threads = Executors.newFixedThreadPool(4);
        List<Callable<String>> tasks = new ArrayList<>();
        for (int seed : new int[] {1, 2, 3, 4}) {
            tasks.add(() -> work(seed));
        }
        try {
            for (Future<String> result : threads.invokeAll(tasks)) {
                System.out.println(result.get());
            }
        } finally {
            threads.shutdown();
        }
        System.out.println("shared " + SHARED);
    }
}
