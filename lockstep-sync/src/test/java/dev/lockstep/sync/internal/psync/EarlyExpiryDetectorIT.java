package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.LeaseKeeper;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EarlyExpiryDetectorIT {

    private static ReplicationUnit unit(String... words) {
        return new ReplicationUnit(0, 1, new RespCommand[] {RespCommand.of(words)}, new int[] {0}, 0, false);
    }

    private static List<ReplicationUnit> many(String command, String prefix) {
        return IntStream.range(0, 1_000)
                .mapToObj(i -> unit(command, prefix + i, "value"))
                .toList();
    }

    private static DatabaseKey key(String name) {
        return DatabaseKey.of(0, Resp.ascii(name));
    }

    @Test
    @SuppressWarnings("try") // the keeper only holds the lease
    void aKeyThatWasMissingIsInDoubtAlsoAfterMoreKeysThanTheShareOfTheHeapHolds() throws Exception {
        try (LocalDeployment target = LocalRedis.standalone().start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(
                        Deployment.parse(target.uri() + "?connectTimeout=5s&socketTimeout=5s"), threads, "test")) {
            CopyContext context = new CopyContext(
                    access, "test", new CopyOptions(), warning -> {}, System::nanoTime, System::currentTimeMillis);
            context.memory().setShardCount(Integer.MAX_VALUE);
            SuspectKeys doubts = new SuspectKeys(KeySelection.ALL, () -> Long.MAX_VALUE);
            try (LeaseKeeper keeper = LeaseKeeper.start(context);
                    TargetNodes primaries = context.connect()) {
                EarlyExpiryDetector keys = new EarlyExpiryDetector(primaries, doubts, context, true);
                target.primary().command("RPUSH", "kept", "a");
                keys.check(List.of(unit("RPUSH", "kept", "b"), unit("RPUSH", "expired", "b")), true);
                target.primary().command("RPUSH", "expired", "b");

                keys.check(many("SET", "present:"), true);
                keys.check(List.of(unit("PERSIST", "kept")), true);
                assertThat(doubts.isEmpty())
                        .as("a present key is asked for again")
                        .isTrue();

                keys.check(many("RPUSH", "missing:"), true);
                keys.check(List.of(unit("PERSIST", "expired"), unit("SET", "new", "1"), unit("PERSIST", "new")), true);
                assertThat(doubts.oldest(10)).containsExactly(key("expired"));
            }
        }
    }
}
