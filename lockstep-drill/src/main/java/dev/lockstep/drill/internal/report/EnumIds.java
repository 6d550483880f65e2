package dev.lockstep.drill.internal.report;

import java.util.Collection;
import java.util.Locale;
import java.util.stream.Collectors;

/** Converts between enum constants and the ids that command lines and reports use. */
public final class EnumIds {

    private EnumIds() {}

    /** The constant's name in lower case with dashes, such as {@code kill-primary}. */
    public static String of(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** The ids in the order of their enum, separated by commas. */
    public static <E extends Enum<E>> String list(Collection<E> constants) {
        return constants.stream().sorted().map(EnumIds::of).collect(Collectors.joining(","));
    }

    /** @throws IllegalArgumentException with {@code errorMessage}, if no known constant has this id */
    public static <E extends Enum<E>> E parse(String id, Collection<E> known, String errorMessage) {
        return known.stream()
                .filter(constant -> of(constant).equals(id))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(errorMessage));
    }
}
