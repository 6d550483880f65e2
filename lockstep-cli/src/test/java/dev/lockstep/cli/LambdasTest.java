package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class LambdasTest {

    @Test
    void linksEachKindOfLambdaWithoutInitializingTheClass() throws Exception {
        try (InputStream in = Sample.class.getResourceAsStream("LambdasTest$Sample.class")) {
            assertThat(Lambdas.link(Sample.class, in.readAllBytes())).isEqualTo(5);
        }
    }

    static final class Sample {
        static final int FAILS_IF_INITIALIZED = Integer.parseInt("not a number");

        final LongSupplier withLongConstant = () -> 1L << 40;
        final Supplier<String> capturing = () -> "concatenated " + this.withLongConstant.getAsLong();
        final Function<String, Integer> ofClass = String::length;
        final Function<List<String>, Integer> ofInterface = List::size;
        final Supplier<List<String>> constructor = ArrayList::new;
    }
}
