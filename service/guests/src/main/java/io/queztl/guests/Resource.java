package io.queztl.guests;

import java.io.IOException;
import java.io.InputStream;

/** Reads this module's resources; Java hides them from other modules. */
public final class Resource {
    private Resource() {}

    /** Reads a whole resource from the package of a class. */
    public static byte[] read(Class<?> beside, String name) throws IOException {
        try (InputStream in = beside.getResourceAsStream(name)) {
            if (in == null) {
                throw new IOException("the resource " + name + " is missing");
            }
            return in.readAllBytes();
        }
    }
}
