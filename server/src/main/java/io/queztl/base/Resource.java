package io.queztl.base;

import java.io.IOException;
import java.io.InputStream;

/** Reads resources that are packaged with Queztl's classes. */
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
