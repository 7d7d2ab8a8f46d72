package io.queztl.cli.common;

import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * A number of CPUs as {@code docker run} takes it. A guest has whole vCPUs, so a fraction is
 * rounded up and also becomes a limit on host CPU time.
 *
 * @param count of vCPUs
 * @param percent the limit for all vCPUs together, in percent of a core; 0 for none
 */
public record CpuAmount(int count, int percent) {
    private static final int HUNDRED = 100;

    /** As the help shows it. */
    @Override
    public String toString() {
        return percent == 0 ? String.valueOf(count) : String.valueOf(percent / 100.0);
    }

    /** Reads {@code 2}, {@code 2.0} and {@code 0.5}. */
    public static final class Converter implements ITypeConverter<CpuAmount> {
        @Override
        public CpuAmount convert(String text) {
            String whole = text.replaceFirst("(?<=[0-9])\\.0+$", "");
            if (whole.matches("-?[0-9]{1,9}")) {
                return new CpuAmount(Integer.parseInt(whole), 0);
            }
            if (!text.matches("[0-9]{0,4}\\.[0-9]{1,9}")) {
                throw new TypeConversionException("'%s' is not a number of CPUs".formatted(text));
            }
            double cores = Double.parseDouble(text);
            return new CpuAmount(
                    (int) Math.ceil(cores), Math.max(1, (int) Math.round(cores * HUNDRED)));
        }
    }
}
