package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.SizeConverter;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * A limit per second: {@code 5000} means keys, and {@code 20M} means bytes.
 *
 * @param keys 0 if it is bytes
 * @param bytes 0 if it is keys
 */
record Rate(long keys, long bytes) {

    static final Rate NONE = new Rate(0, 0);

    static final class Converter implements ITypeConverter<Rate> {
        @Override
        public Rate convert(String text) {
            long number;
            try {
                number = new SizeConverter().convert(text);
            } catch (TypeConversionException e) {
                throw new TypeConversionException(
                        "'" + text + "' is not a positive rate; expected keys per second, such"
                                + " as 5000, or bytes per second with K, M, G or T, such as 20M");
            }
            return text.chars().allMatch(Character::isDigit) ? new Rate(number, 0) : new Rate(0, number);
        }
    }
}
