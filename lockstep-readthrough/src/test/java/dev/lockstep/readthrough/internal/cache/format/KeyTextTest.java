package dev.lockstep.readthrough.internal.cache.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class KeyTextTest {

    record Key(Object one, Object other) {}

    static final class Box {
        final Object content;

        Box(Object content) {
            this.content = content;
        }
    }

    /** As Spring writes a list. */
    record Joined(List<?> parts) {
        @Override
        public String toString() {
            return parts.stream().map(String::valueOf).collect(Collectors.joining(","));
        }
    }

    @Test
    @SuppressWarnings("JavaUtilDate")
    void differentKeysWithOneTextKeepThatNameAndDifferByTheirStamps() {
        Map.of(
                        new Key("a, other=b", "c"),
                        new Key("a", "b, other=c"),
                        new Key(null, 1),
                        new Key("null", 1),
                        List.of("a, b"),
                        List.of("a", "b"),
                        List.of(),
                        List.of(""),
                        Map.of("a", "b=c"),
                        Map.of("a=b", "c"),
                        new Date(1000),
                        new Date(1500))
                .forEach((one, other) -> {
                    assertThat(KeyText.of(one).name())
                            .isEqualTo(one.toString())
                            .isEqualTo(KeyText.of(other).name());
                    assertThat(KeyText.of(one).fingerprint())
                            .as("%s", one)
                            .isNotEqualTo(KeyText.of(other).fingerprint());
                });
    }

    @Test
    void unsteadyPartsAreSpelledOut() {
        assertThat(KeyText.of(new Key(new int[][] {{1, 2}}, new Box("x"))).name())
                .isEqualTo("Key[one=[[1, 2]], other=Box[x]]");
        assertThat(KeyText.of(new Key(Set.of(10, 9, 8), Map.of("b", 1, "a", 2))).name())
                .isEqualTo("Key[one=[8, 9, 10], other={a=2, b=1}]");
        assertThat(KeyText.of(new Joined(List.of(new BigDecimal("100.00"), new byte[] {7})))
                        .name())
                .isEqualTo("100,[7]");
        assertThat(KeyText.of(new Key(17, new byte[] {1}))).isEqualTo(KeyText.of(new Key(17L, new byte[] {1})));
    }

    @Test
    void aWholeDecimalIsTheSameKeyAsItsInteger() {
        assertThat(KeyText.of(new BigDecimal("150"))).isEqualTo(KeyText.of(150));
    }

    @Test
    void aPartThatCannotBeSpelledOutIsRefused() {
        assertThatThrownBy(() -> KeyText.of(new Key(1, new Object())))
                .hasMessageContaining("does not override toString()");
    }

    @Test
    void aTextOfTheApplicationStaysTheName() {
        record Sku(String code, BigDecimal price, List<Object> owners) {
            @Override
            public String toString() {
                return code;
            }
        }
        Sku sku = new Sku("sku-10.05", new BigDecimal("10.0"), new ArrayList<>());
        sku.owners.add(sku);
        Map<String, String> ofTenant = new TreeMap<>(Map.of("a", "b")) {
            @Override
            public String toString() {
                return "tenant" + super.toString();
            }
        };

        assertThat(KeyText.of(sku).name()).isEqualTo("sku-10.05");
        assertThat(KeyText.of(ofTenant).name()).isEqualTo("tenant{a=b}");
    }
}
