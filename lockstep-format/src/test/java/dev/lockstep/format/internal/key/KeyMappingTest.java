package dev.lockstep.format.internal.key;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyMappingTest {

    private static KeyMapping of(String prefixes) {
        KeyMapping map = KeyMapping.NONE;
        for (String pair : prefixes.split(" ", -1)) {
            String[] both = pair.split("=", -1);
            map = map.withPrefix(both[0], both[1]);
        }
        return map;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            old:=new:          | old:1    | new:1
            old:=new:          | other    | other
            =shop:             | shop:1   | shop:shop:1
            old:=              | old:1    | 1
            old:=              | old:old: | old:
            a=b b=a            | a1       | b1
            a=x ab=y           | ab1      | y1
            a=x =rest:         | x1       | rest:x1
            \\x3d=ключ:        | =1       | ключ:1
            """)
    void aNameLeadsBackToItsKey(String prefixes, String source, String target) {
        KeyMapping map = of(prefixes);
        assertThat(map.targetName(source.getBytes(UTF_8))).asString(UTF_8).isEqualTo(target);
        assertThat(map.sourceName(target.getBytes(UTF_8))).asString(UTF_8).isEqualTo(source);
        assertThat(map.findConflict(source.getBytes(UTF_8))).isNull();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            old:=new: | old:1
            =shop:    | cart:1
            a=x ab=y  | xb1
            """)
    void noKeyGetsThisName(String prefixes, String target) {
        assertThat(of(prefixes).sourceName(target.getBytes(UTF_8))).isNull();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            old:=new: | new:1             | the keys 'old:1' and 'new:1' would both become 'new:1'
            old:=     | 1                 | the keys 'old:1' and '1' would both become '1'
            old:=     | old:lockstep:ck:x | the key 'old:lockstep:ck:x' would become 'lockstep:ck:x', which is reserved for Lockstep's metadata keys
            """)
    void aConflictIsNamed(String prefixes, String source, String conflict) {
        assertThat(of(prefixes).findConflict(source.getBytes(UTF_8))).isEqualTo(conflict);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a=x a=y        | have the same source prefix
            a=x b=x:       | could map two keys to the same name
            a=lockstep:ck: | metadata keys
            """)
    void isRefused(String prefixes, String why) {
        assertThatIllegalArgumentException().isThrownBy(() -> of(prefixes)).withMessageContaining(why);
    }

    @Test
    void databasesMayBecomeOne() {
        KeyMapping map = KeyMapping.NONE.withDatabase(2, 0).withDatabase(1, 0);
        assertThat(map.sourceDatabases(0)).containsExactly(0, 1, 2);
        assertThat(map.sourceDatabases(2)).isEmpty();
        assertThat(map.sourceDatabases(3)).containsExactly(3);
        assertThat(map.withPrefix("a, b", "")).hasToString(" map-database=1=0,2=0 map-prefix=a\\x2c\\x20b=");
    }
}
