package dev.lockstep.spring.internal.database.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatRuntimeException;

import java.util.Iterator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.dao.DataAccessResourceFailureException;

class CacheOpenerTest {

    @Test
    void healthTellsWhyTheLastAttemptHasFailed() {
        Iterator<RuntimeException> failures = List.of(
                        new DataAccessResourceFailureException("away"), new IllegalStateException("no publication"))
                .iterator();
        CacheOpener cache = new CacheOpener(() -> {
            throw failures.next();
        });

        assertThatRuntimeException().isThrownBy(cache::get);
        assertThat(cache.describeFollowStatus()).endsWith("the database was unavailable");
        assertThatRuntimeException().isThrownBy(cache::get);
        assertThat(cache.describeFollowStatus()).endsWith("cache calls fail. Cause: no publication");
    }
}
