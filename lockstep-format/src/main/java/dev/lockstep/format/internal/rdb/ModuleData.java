package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Skips the data that modules keep in a snapshot beside the keys, such as search indexes. No command can copy it. */
public final class ModuleData {

    private static final String INDEXES = "ft_index0";
    private static final String DICTIONARIES = "scdtype00";
    private static final String TYPE_LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    /** The size of empty data: the field that says when to load it, and the end marker. */
    private static final int EMPTY_DATA_BYTES = 3;
    /**
     * The size of data that consists of a single count of 0, which older versions of the search module write when they have nothing. For
     * other modules a 0 may be meaningful.
     */
    private static final int ZERO_COUNT_BYTES = 5;

    private ModuleData() {}

    /**
     * Skips the data of one module, starting after its opcode.
     *
     * @return the name of its type; null if there is nothing in it
     */
    static @Nullable String skip(RdbWindow window) throws IOException, InterruptedException {
        String type = typeName(window.readLength());
        long from = window.position();
        skipFields(window);
        boolean isOfSearch = type.equals(INDEXES) || type.equals(DICTIONARIES);
        return window.position() - from > (isOfSearch ? ZERO_COUNT_BYTES : EMPTY_DATA_BYTES) ? type : null;
    }

    /** Skips a module's data: a sequence of fields, each with its kind (0 end, 1 and 2 integers, 3 float, 4 double, 5 string). */
    static void skipFields(RdbWindow window) throws IOException, InterruptedException {
        while (true) {
            long position = window.position();
            long kind = window.readLength();
            if (kind == 0) {
                return;
            } else if (kind == 1 || kind == 2) {
                window.readLength();
            } else if (kind == 3) {
                window.skip(4);
            } else if (kind == 4) {
                window.skip(8);
            } else if (kind == 5) {
                window.skipString();
            } else {
                throw new RdbDamageException(
                        "unknown opcode " + Long.toUnsignedString(kind) + " in module data at byte " + position);
            }
        }
    }

    /** Nine letters of six bits, and ten bits for the version of the module's encoding. */
    static String typeName(long id) {
        StringBuilder name = new StringBuilder();
        for (int shift = 58; shift >= 10; shift -= 6) {
            name.append(TYPE_LETTERS.charAt((int) (id >>> shift) & 63));
        }
        return name.toString();
    }

    public static String notCopiedWarning(String type) {
        return switch (type) {
            case INDEXES ->
                "The source has search indexes (module type ft_index0), which are not copied. Create"
                        + " the same indexes on the target with FT.CREATE. The indexed keys are copied";
            case DICTIONARIES ->
                "The source has spell check dictionaries (module type scdtype00), which are not"
                        + " copied. Recreate them on the target with FT.DICTADD";
            default ->
                "The source has auxiliary data of module type " + type
                        + ". This data is not stored in keys, so Lockstep does not copy it. The module's keys are copied. Set"
                        + " up the module on the target the same way as on the source";
        };
    }
}
