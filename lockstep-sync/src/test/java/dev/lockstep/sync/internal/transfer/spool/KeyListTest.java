package dev.lockstep.sync.internal.transfer.spool;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A list returns its keys, and never costs the spool any space. */
class KeyListTest {

    @TempDir
    Path folder;

    private final SpoolSpace space = new SpoolSpace(1 << 20);

    private static List<DatabaseKey> keys(int count) {
        return IntStream.range(0, count)
                .mapToObj(i ->
                        DatabaseKey.of(i % 3, Integer.toString(i).repeat(i % 7).getBytes(StandardCharsets.US_ASCII)))
                .toList();
    }

    private KeyList listOf(List<DatabaseKey> keys) {
        KeyList list = new KeyList(folder.resolve("keys"), space);
        keys.forEach(list::add);
        return list;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 20_000})
    void returnsTheKeysThatItHadWhenAsked(int count) {
        try (KeyList list = listOf(keys(count))) {
            assertThat(list.isEmpty()).isEqualTo(count == 0);
            Iterator<DatabaseKey> listed = list.keys();
            keys(5_000).forEach(list::add);
            List<DatabaseKey> read = new ArrayList<>();
            listed.forEachRemaining(read::add);

            assertThat(read).hasSize(count);
            assertThat(new HashSet<>(read)).isEqualTo(new HashSet<>(keys(count)));
            assertThat(list.isComplete()).isTrue();
        }
        assertThat(folder).isEmptyDirectory();
    }

    @Test
    void givesWayToTheDataOfTheSource() throws SpoolFullException {
        try (KeyList list = listOf(keys(20_000))) {
            Iterator<DatabaseKey> listed = list.keys();
            space.reserve(1 << 18);
            assertThat(list.isComplete()).isTrue();
            space.reserve(3 << 18);

            assertThat(list.isComplete()).isFalse();
            assertThat(listed.hasNext()).isFalse();
        }
    }

    @Test
    void isGivenUpIfItOutgrowsTheSpool() {
        try (KeyList list = listOf(keys(100_000))) {
            assertThat(list.isComplete()).isFalse();
            assertThat(list.isEmpty()).isFalse();
        }
    }
}
