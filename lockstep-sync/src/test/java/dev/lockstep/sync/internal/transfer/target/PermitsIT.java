package dev.lockstep.sync.internal.transfer.target;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A former writer's connections stay open here, as they do for a server whose network hangs. */
@Tag("long")
class PermitsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final int KEYS = 200;

    private final List<String> warnings = new CopyOnWriteArrayList<>();

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @SuppressWarnings("try") // the keeper only holds the lease
    void noWriteOfAFormerWritersPipelineIsExecuted(boolean sharded) throws Exception {
        try (LocalDeployment target = (sharded ? LocalRedis.cluster().replicas(0) : LocalRedis.standalone()).start();
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(
                        Deployment.parse(target.uri() + "?connectTimeout=5s&socketTimeout=5s"), threads, "test")) {
            target.primaries()
                    .forEach(node ->
                            node.command("ACL", "SETUSER", "default", "-client", "+client|setname", "+client|id"));
            CopyOptions options = new CopyOptions();
            TargetLease lease = new TargetLease(access, "test", options, System::currentTimeMillis);
            TargetAccess targetAccess = lease.newAccess(warnings::add, System::nanoTime);
            try (LeaseKeeper keeper = LeaseKeeper.start(targetAccess, lease, options);
                    TargetNodes former = targetAccess.connect()) {
                for (TargetNode primary : former.all()) {
                    primary.connection().selectDatabase(sharded ? 0 : 3);
                    assertThat(primary.connection().callAll(increments(former, primary)))
                            .contains(new Reply.Count(1))
                            .noneMatch(Reply.Failure.class::isInstance);
                }
                sendsRefusalsAndPartsAsTheyAre(former.nodeOf(slot("text")));
                long executed = calls(target, "incr");
                assertThat(executed).isEqualTo(KEYS);

                targetAccess.fence().onWriterClosed(former, true);
                targetAccess.connect().close();
                long transactions = calls(target, "exec");
                for (TargetNode primary : former.all()) {
                    primary.connection().sendAll(increments(former, primary));
                    await().atMost(BOUND).until(primary.link()::isLost);
                }

                assertThat(calls(target, "exec"))
                        .isGreaterThan(transactions + former.all().size());
                assertThat(calls(target, "incr")).isEqualTo(executed);
            }
            assertThat(warnings).isEmpty();
            for (LocalServer node : target.primaries()) {
                assertThat(node.command("KEYS", "*permit*")).isEqualTo(List.of());
            }
        }
    }

    private static void sendsRefusalsAndPartsAsTheyAre(TargetNode primary) throws Exception {
        List<String> parts = List.of("*3\r\n$3\r\nSET\r\n$4\r\ntext\r\n$200000\r\n", "x".repeat(200_000), "\r\n");
        for (int i = 0; i < parts.size(); i++) {
            primary.send(primary.link().buffer(16).writeBytes(parts.get(i).getBytes(US_ASCII)), i / 2, reply -> {});
        }
        ServerConnection node = primary.connection();
        assertThat(node.call("STRLEN", "text").number(0)).isEqualTo(200_000);
        assertThat(node.call("GET", "{text}:missing")).isEqualTo(Reply.Nil.NIL);
        assertThat(node.callOrError("LPUSH", "text", "a").toString()).contains("WRONGTYPE");
        assertThat(node.callOrError("LPUSH", "text").toString()).contains("wrong number of arguments");
    }

    /** One for each key of the node; every other one in a transaction. */
    private static List<RespCommand> increments(TargetNodes primaries, TargetNode primary) {
        List<RespCommand> commands = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            RespCommand increment = RespCommand.of("INCR", "key:" + i);
            if (primaries.owns(primary, slot("key:" + i))) {
                commands.addAll(
                        i % 2 == 0
                                ? List.of(increment)
                                : List.of(RespCommand.of("MULTI"), increment, RespCommand.of("EXEC")));
            }
        }
        return commands;
    }

    private static int slot(String key) {
        return KeySlot.of(key.getBytes(US_ASCII));
    }

    /** Without the INCR by which the lease was taken. */
    private static long calls(LocalDeployment target, String command) {
        return target.primaries().stream()
                        .mapToLong(node -> node.calls(command))
                        .sum()
                - (command.equals("incr") ? 1 : 0);
    }
}
