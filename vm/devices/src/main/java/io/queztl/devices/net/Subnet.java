package io.queztl.devices.net;

/**
 * A block of IPv4 addresses (RFC 4632); an address is its 32 bits.
 *
 * @param base its first address
 * @param bits how many leading bits all its addresses share
 */
public record Subnet(int base, int bits) {
    private static final String NUMBER = "(25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])";
    private static final String ADDRESS = NUMBER + "(\\." + NUMBER + "){3}";

    /** Clears what is behind the shared bits. */
    public Subnet {
        if (bits < 1 || bits > 32) {
            throw new IllegalArgumentException("a prefix length must be 1 to 32 bits, not " + bits);
        }
        base &= mask(bits);
    }

    /**
     * Reads {@code ADDRESS/BITS}.
     *
     * @throws IllegalArgumentException with part of an error message if it is malformed
     */
    public static Subnet parse(String text) {
        int slash = text.indexOf('/');
        if (slash < 0 || !text.substring(slash + 1).matches("[1-9]|[12][0-9]|3[0-2]")) {
            throw new IllegalArgumentException(
                    "'%s' is not an IPv4 subnet, such as 10.1.2.0/24".formatted(text));
        }
        return new Subnet(
                address(text.substring(0, slash)), Integer.parseInt(text.substring(slash + 1)));
    }

    /**
     * Reads an address.
     *
     * @throws IllegalArgumentException with part of an error message if it is malformed
     */
    public static int address(String text) {
        if (!text.matches(ADDRESS)) {
            throw new IllegalArgumentException(
                    "'%s' is not an IPv4 address, such as 10.1.2.3".formatted(text));
        }
        int address = 0;
        for (String number : text.split("\\.")) {
            address = address << 8 | Integer.parseInt(number);
        }
        return address;
    }

    /** How people write an address. */
    public static String text(int address) {
        return "%d.%d.%d.%d"
                .formatted(
                        address >>> 24,
                        address >>> 16 & 0xff,
                        address >>> 8 & 0xff,
                        address & 0xff);
    }

    private static int mask(int bits) {
        return -1 << 32 - bits;
    }

    /** Whether an address is one of the block. */
    public boolean contains(int address) {
        return (address & mask(bits)) == base;
    }

    /** Whether two blocks have an address in common. */
    public boolean overlaps(Subnet other) {
        return contains(other.base) || other.contains(base);
    }

    /** Returns the subnet's last address, the broadcast address. */
    public int broadcast() {
        return base | ~mask(bits);
    }

    /** Whether a station can have an address: it is neither the first nor the last one. */
    public boolean hosts(int address) {
        return contains(address) && address != base && address != broadcast();
    }

    @Override
    public String toString() {
        return text(base) + "/" + bits;
    }
}
