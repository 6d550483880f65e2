package dev.lockstep.sync.internal.copy.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class LargeKeyCheckIT {

    @Test
    void aKeyBeyondASixthOfTheHeapFailsAndOneThatCannotBeMeasuredIsUnchecked() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(Deployment.parse(source.uri()), threads, "test")) {
            source.primary().command("SET", "small", "1");
            source.primary().command("SETRANGE", "large", "3000000", "x");
            List<ServerFacts> facts = access.queryEach(access.primaries(), Readiness::readFacts);
            assertThat(LargeKeyCheck.find(access, facts, KeySelection.ALL, 60 << 20))
                    .isEmpty();
            assertThat(LargeKeyCheck.find(access, facts, KeySelection.ALL, 12 << 20))
                    .singleElement()
                    .matches(finding -> finding.weight() == Weight.FAILS
                            && finding.message().contains("'large'"));

            source.primary().command("ACL", "SETUSER", "default", "-memory");
            assertThat(LargeKeyCheck.find(access, facts, KeySelection.ALL, 12 << 20))
                    .singleElement()
                    .matches(Finding::unchecked);
        }
    }
}
