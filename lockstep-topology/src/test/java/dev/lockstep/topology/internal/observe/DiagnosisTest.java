package dev.lockstep.topology.internal.observe;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import org.junit.jupiter.api.Test;

/** What is advised when a sentinel names an address at which no server answers. */
class DiagnosisTest {
    private static final NodeAddress SENTINEL = new NodeAddress("10.77.0.1", 26379);
    private static final NodeAddress LOOPBACK = new NodeAddress("127.0.0.1", 6379);

    @Test
    void a_loopback_address_from_another_machine_leads_nowhere() {
        assertThat(Diagnosis.unreachablePrimaryAdvice(LOOPBACK, SENTINEL, true).toString())
                .contains(
                        "Sentinel 10.77.0.1:26379 reports the loopback address",
                        "unreachable from other hosts",
                        "at an address that clients can reach",
                        "addressTranslation=127.0.0.1=10.77.0.1 ")
                .doesNotContain("retry");
        assertThat(Diagnosis.unreachablePrimaryAdvice(new NodeAddress("::1", 6379), SENTINEL, false)
                        .toString())
                .contains("addressTranslation=[::1]=10.77.0.1 ");
    }

    @Test
    void an_address_that_only_the_sentinel_reaches_may_be_one_of_another_network() {
        assertThat(Diagnosis.unreachablePrimaryAdvice(new NodeAddress("172.17.0.3", 6379), SENTINEL, true)
                        .toString())
                .contains("retry in a few seconds", "Sentinel 10.77.0.1:26379 still reports", "addressTranslation");
    }

    @Test
    void a_primary_that_its_sentinel_misses_too_is_dead() {
        NodeAddress local = new NodeAddress("127.0.0.1", 26379);
        assertThat(Diagnosis.unreachablePrimaryAdvice(LOOPBACK, local, false).toString())
                .endsWith("retry in a few seconds")
                .doesNotContain("addressTranslation");
    }
}
