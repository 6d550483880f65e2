package com.example.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class AvailabilityTableTest {

    private final List<Response> responses = new ArrayList<>();

    private AvailabilityTable add(int count, Variant variant, RequestKind kind, long millis, @Nullable String failure) {
        responses.addAll(
                Collections.nCopies(count, new Response(variant, kind, 0, Duration.ofMillis(millis), failure)));
        return new AvailabilityTable("Sentinel", Fault.PRIMARY_KILLED, List.copyOf(responses));
    }

    @Test
    void failedAndSlowRequestsTogetherMayExceedLettucesByOneSecondsRequests() {
        add(3, Variant.LETTUCE, RequestKind.READ, 2_000, null);
        add(50, Variant.DEFAULTS, RequestKind.READ, 5, null);
        assertThat(add(7, Variant.DEFAULTS, RequestKind.READ, 2_000, null).worseKinds())
                .isEmpty();

        AvailabilityTable table = add(1, Variant.DEFAULTS, RequestKind.READ, 5, "500");

        assertThat(table.worseKinds()).containsExactly(RequestKind.READ);
        assertThat(table.markdown()).contains("| `GET` **(worse)** | 58 | 0 + 3 | 1 + 7 | 0 |");
    }

    @Test
    void anUnknownOutcomeIsShownApartOnlyForAWrite() {
        add(9, Variant.DEFAULTS, RequestKind.READ_OWN_WRITE, 2_000, null);
        add(8, Variant.DEFAULTS, RequestKind.RATE_LIMITER, 5, "500 OutcomeUnknownException");

        AvailabilityTable table = add(7, Variant.DEFAULTS, RequestKind.READ, 5, "500 OutcomeUnknownException");

        assertThat(table.worseKinds()).containsExactly(RequestKind.READ);
        assertThat(table.markdown())
                .contains(
                        "| *Apart:* `GET` of a key that it keeps writing | 9 | 0 | 0 + 9 | 0 |",
                        "| *Apart:* write in flight | - | - | 8 + 0 | 0 |");
    }

    @Test
    void onlyTheEvictionsOfFourSecondsMayBeSlow() {
        assertThat(add(8, Variant.DEFAULTS, RequestKind.EVICTION, 2_000, null).worseKinds())
                .isEmpty();
        assertThat(add(1, Variant.DEFAULTS, RequestKind.EVICTION, 2_000, null).worseKinds())
                .containsExactly(RequestKind.EVICTION);
    }

    @Test
    void theApplicationWithADatabaseCacheIsJudgedToo() {
        assertThat(add(5, Variant.DATABASE_CACHE, RequestKind.READ, 2_000, null).worseKinds())
                .containsExactly(RequestKind.READ);
    }

    @Test
    void lettucesLackOfThreadsExcusesNoRead() {
        add(40, Variant.LETTUCE, RequestKind.NO_REDIS, 2_000, null);
        add(40, Variant.LETTUCE, RequestKind.READ, 2_000, null);

        assertThat(add(5, Variant.DEFAULTS, RequestKind.READ, 2_000, null).worseKinds())
                .containsExactly(RequestKind.READ);
        assertThat(new AvailabilityTable("Sentinel", Fault.REDIS_DOWN, responses).worseKinds())
                .as("if no server could answer it")
                .isEmpty();
    }
}
