package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.internal.connection.LockstepConnection;
import org.junit.jupiter.api.Test;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;

class NativeHintsTest {
    @Test
    void eachGroupOfCommandsThatTheConnectionWrapsHasAProxyHint() {
        RuntimeHints hints = new RuntimeHints();
        new NativeHints().registerHints(hints, null);

        assertThat(LockstepConnection.class.getDeclaredMethods())
                .filteredOn(method -> method.getName().endsWith("Commands"))
                .isNotEmpty()
                .allMatch(method -> RuntimeHintsPredicates.proxies()
                        .forInterfaces(method.getReturnType())
                        .test(hints));
    }
}
