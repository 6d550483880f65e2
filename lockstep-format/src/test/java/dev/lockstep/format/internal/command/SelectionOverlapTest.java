package dev.lockstep.format.internal.command;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which two copies may share a target. */
class SelectionOverlapTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            everything | everything | true
            map-prefix==a: | map-prefix==b: | false
            map-prefix==a: | map-prefix==a:b: | true
            map-prefix==a: | everything | true
            map-prefix==a: | exclude=a:* | false
            map-prefix==a: | exclude=a:x* | true
            map-prefix=x:=a: | map-prefix=x:=b: | true
            include=x:* map-prefix=x:=a: | include=x:* map-prefix=x:=b: | false
            include=a:* map-prefix=a:= | include=b:* | true
            include=old:* | map-prefix=old:=new: | false
            include=a* | include=b* | false
            include=*a | include=*b | true
            databases=0 | databases=1 | false
            databases=0 | databases=1 map-database=1=0 | true
            databases=0 | databases=0 map-database=0=1 | false
            map-database=0=1 | databases=0 | false
            map-database=0=1 | map-database=1=0 | true
            """)
    void theOptionsDecide(String one, String other, boolean meet) {
        assertThat(SelectionOverlap.findCollision(KeySelection.parse(one), KeySelection.parse(other)) != null)
                .isEqualTo(meet);
        assertThat(SelectionOverlap.findCollision(KeySelection.parse(other), KeySelection.parse(one)) != null)
                .isEqualTo(meet);
    }

    @Test
    void theExampleNamesBothKeys() {
        assertThat(SelectionOverlap.findCollision(
                        KeySelection.parse("databases=2 map-database=2=0 map-prefix==a:"),
                        KeySelection.parse("include=a:b:*")))
                .isEqualTo("the key 'b:1' (database 2) from this source and the key 'a:b:1' (database 0) from the other"
                        + " source would both become 'a:b:1' (database 0)");
    }

    @Test
    void copiesThatAreAdmittedTakeNoKeyInCommon() {
        List<String> keys = new ArrayList<>(List.of(""));
        for (int i = 0; keys.get(i).length() < 4; i++) {
            for (String letter : List.of("a", "b", "c")) {
                keys.add(keys.get(i) + letter);
            }
        }
        Random random = new Random(1);
        int admitted = 0;
        for (int round = 0; round < 3_000; round++) {
            KeySelection one = drawn(random);
            KeySelection other = drawn(random);
            if (SelectionOverlap.findCollision(one, other) == null) {
                admitted++;
                assertThat(keys)
                        .as("%s and %s", one, other)
                        .noneMatch(key -> bothTake(one, other, key.getBytes(US_ASCII)));
            }
        }
        assertThat(admitted).isGreaterThan(300);
    }

    private static boolean bothTake(KeySelection one, KeySelection other, byte[] key) {
        return List.of(0, 1, 2).stream()
                .anyMatch(database -> one.selects(database, key) && other.selects(database, key));
    }

    private static KeySelection drawn(Random random) {
        return KeySelection.parse(oneOf(random, "databases=all", "databases=all", "databases=0", "databases=1")
                + oneOf(random, "", "", " map-database=0=1", " map-database=1=0")
                + oneOf(random, "", " include=a*", " include=ab*,c", " include=b?a", " include=*b")
                + oneOf(random, "", " exclude=a*", " exclude=b*,ca*", " exclude=a?*", " exclude=b")
                + oneOf(
                        random,
                        "",
                        " map-prefix==a",
                        " map-prefix=a=",
                        " map-prefix=a=b",
                        " map-prefix=a=b,ab=c",
                        " map-prefix==ca,b=a"));
    }

    private static String oneOf(Random random, String... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
