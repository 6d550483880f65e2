package dev.lockstep.topology.internal.probe;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.probe.IdentityPoller.Identity;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PollersTest {

    @ParameterizedTest
    @CsvSource(textBlock = """
            # run ID before, reported, same process, count
            a, a, true,  2
            a, b, false, 1
            a,  , false, 1
             , a, false, 1
             ,  , false, 2
            """)
    void onlyARunIdProvesTheSameProcess(String before, String reported, boolean sameProcess, int count) {
        IdentityPoller poller = new IdentityPoller();
        poller.onReply(new Identity(before, null, null, -1));
        poller.onConnected();
        assertThat(poller.state()).isEqualTo(IdentityPoller.State.UNIDENTIFIED);

        assertThat(poller.onReply(new Identity(reported, null, null, -1))).isEqualTo(sameProcess);
        assertThat(poller.sameRunIdCount()).isEqualTo(count);
        assertThat(poller.state()).isEqualTo(IdentityPoller.State.IDENTIFIED);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # INFO server, run ID, mode
            run_id:a redis_mode:cluster,  a, cluster
            run_id:a server_mode:cluster, a, cluster
            run_id:,                       ,
            '',                            ,
            """)
    void identity(String fields, String runId, String mode) {
        assertThat(Identity.parse(fields.replace(" ", "\r\n"))).isEqualTo(new Identity(runId, null, mode, -1));
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # state, age in seconds, primary, failover suspected, due
            NEVER_COUNTED,       0, false, true,  true
            COUNTED,             9, false, false, false
            COUNTED,            10, false, false, true
            COUNTED,             0, true,  false, true
            COUNTED,            10, true,  true,  false
            COUNTED_AS_PRIMARY,  9, true,  false, false
            COUNTED_AS_PRIMARY, 10, true,  false, true
            """)
    void clientCount(ClientCountPoller.State state, int age, boolean primary, boolean failoverSuspected, boolean due) {
        assertThat(state.isDue(SECONDS.toNanos(age), primary, failoverSuspected))
                .isEqualTo(due);
    }

    @ParameterizedTest
    @CsvSource({"CURRENT, MAP_DUE", "MAP_DUE, MAP_DUE", "MAP_AND_HOSTS_DUE, MAP_AND_HOSTS_DUE"})
    void slotMapAfterRequest(SlotMapPoller.State state, SlotMapPoller.State next) {
        assertThat(state.afterRequest()).isEqualTo(next);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # state, has hosts, same nodes, next
            CURRENT,           false, true,  CURRENT
            CURRENT,           false, false, MAP_AND_HOSTS_DUE
            MAP_DUE,           false, true,  CURRENT
            MAP_DUE,           false, false, MAP_AND_HOSTS_DUE
            MAP_AND_HOSTS_DUE, false, true,  MAP_AND_HOSTS_DUE
            MAP_AND_HOSTS_DUE, true,  false, CURRENT
            """)
    void slotMapAfterReply(SlotMapPoller.State state, boolean hasHosts, boolean sameNodes, SlotMapPoller.State next) {
        assertThat(state.afterReply(hasHosts, sameNodes)).isEqualTo(next);
    }
}
