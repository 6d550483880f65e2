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
        assertThat(Diagnosis.unreachablePrimaryAdvice(LOOPBACK, SENTINEL, true))
                .contains(
                        "sentinel 10.77.0.1:26379 names this address",
                        "cannot be reached from here",
                        "by an address that clients reach",
                        "addressTranslation=127.0.0.1=10.77.0.1 ")
                .doesNotContain("try again");
        assertThat(Diagnosis.unreachablePrimaryAdvice(new NodeAddress("::1", 6379), SENTINEL, false))
                .contains("addressTranslation=[::1]=10.77.0.1 ");
    }

    @Test
    void an_address_that_only_the_sentinel_reaches_may_be_one_of_another_network() {
        assertThat(Diagnosis.unreachablePrimaryAdvice(new NodeAddress("172.17.0.3", 6379), SENTINEL, true))
                .contains("try again in some seconds", "sentinel 10.77.0.1:26379 names", "addressTranslation");
    }

    @Test
    void a_primary_that_its_sentinel_misses_too_is_dead() {
        NodeAddress local = new NodeAddress("127.0.0.1", 26379);
        assertThat(Diagnosis.unreachablePrimaryAdvice(LOOPBACK, local, false))
                .endsWith("try again in some seconds")
                .doesNotContain("addressTranslation");
    }
}
