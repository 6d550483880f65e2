package dev.lockstep.sync.internal.transfer.apply;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FunctionLibrariesTest {

    @Test
    void theFirstLineTellsTheName() {
        assertThat(FunctionLibraries.parseName("#!lua name=mine\nredis.register_function('f', g)"))
                .isEqualTo("mine");
        assertThat(FunctionLibraries.parseName("#!LUA  flags=x NAME=other \n")).isEqualTo("other");
        assertThat(FunctionLibraries.parseName("-- name=no\n#!lua name=mine")).isNull();
        assertThat(FunctionLibraries.parseName("#!lua\nname=no")).isNull();
    }
}
