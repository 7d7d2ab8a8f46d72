package io.queztl.emulator.interpret;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * The pages of a VM that have decoded code, by guest-physical address: a hash table with immutable
 * chains, so that a lookup takes no lock and allocates nothing.
 */
final class CodePages {
    private static final int CHAINS = 1 << 15;

    private record Link(CodePage page, @Nullable Link next) {}

    private final AtomicReferenceArray<@Nullable Link> chains = new AtomicReferenceArray<>(CHAINS);
    private final AtomicInteger size = new AtomicInteger();
    private long made; // guarded by this

    /** A chain has one page of each 128 MiB at most. */
    private static int chain(long physical) {
        return (int) (physical >>> 12 ^ (physical >>> 27) * 0x9E3779B1L) & CHAINS - 1;
    }

    int size() {
        return size.get();
    }

    /** The page that has an address, or null. */
    @Nullable CodePage find(long physical) {
        for (Link link = chains.get(chain(physical)); link != null; link = link.next) {
            if (link.page.physical == (physical & ~0xfffL)) {
                return link.page;
            }
        }
        return null;
    }

    /** Returns the page at this address, creating it if there is none. */
    CodePage obtain(long physical, boolean user) {
        CodePage page = find(physical);
        return page != null ? page : obtainSlow(physical, user);
    }

    private synchronized CodePage obtainSlow(long physical, boolean user) {
        CodePage page = find(physical);
        if (page == null) {
            page = new CodePage(physical & ~0xfffL, ++made + (user ? Long.MIN_VALUE : 0));
            chains.set(chain(physical), new Link(page, chains.get(chain(physical))));
            size.incrementAndGet();
        }
        return page;
    }

    synchronized void remove(CodePage page) {
        Link rest = null;
        for (Link link = chains.get(chain(page.physical)); link != null; link = link.next) {
            if (link.page == page) {
                size.decrementAndGet();
            } else {
                rest = new Link(link.page, rest);
            }
        }
        chains.set(chain(page.physical), rest);
    }

    /** Those of this moment. */
    List<CodePage> all() {
        List<CodePage> all = new ArrayList<>(size());
        for (int n = 0; n < CHAINS; n++) {
            for (Link link = chains.get(n); link != null; link = link.next) {
                all.add(link.page);
            }
        }
        return all;
    }
}
