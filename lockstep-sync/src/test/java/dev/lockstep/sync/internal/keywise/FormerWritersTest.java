package dev.lockstep.sync.internal.keywise;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Whose connection a copy key by key may end. */
class FormerWritersTest {

    @ParameterizedTest
    @CsvSource({"lockstep-sync-a:1-x, true", "lockstep-sync-b:1-y, false", "application, false"})
    void onlyAConnectionOfThisProcess(String name, boolean ended) {
        String clients = "id=7 fd=8 name=" + name + " db=0\nid=70 fd=9 name=lockstep-sync-a:1-x db=0\n";
        assertThat(FormerWriters.haveSameName(clients, 7, 70)).isEqualTo(ended);
    }
}
