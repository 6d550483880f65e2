package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import io.lettuce.core.api.sync.RedisCommands;
import java.io.Serializable;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The client drill's workload and checkers, for one shard that the drill has not started itself. */
public final class CheckedWorkload {
    private static final DrillSettings.Load LOAD = new DrillSettings.Load(8, 120, Duration.ofSeconds(15));
    private static final long SEED = 1;

    private final ClientRun run;

    private CheckedWorkload(ClientAdapter.Connector client, String uri, long originNanos) {
        ClientAdapter.Context context = new ClientAdapter.Context(
                List.of(uri),
                null,
                LOAD.timeout(),
                () -> System.nanoTime() - originNanos,
                port -> true,
                shard -> 0,
                /* basicCallsOnly= */ false);
        run = new ClientRun(client.connect(context), LOAD, SEED, context);
        run.start();
    }

    /** @param originNanos the {@link System#nanoTime} at which the history's clock is zero */
    public static CheckedWorkload onLockstep(String name, String uri, long originNanos) {
        return new CheckedWorkload(context -> new LockstepAdapter(context, name), uri, originNanos);
    }

    /** @param connections gives each thread the source of its connection, which is asked before each call */
    public static CheckedWorkload onPlainClient(
            String name, Supplier<Supplier<RedisCommands<String, String>>> connections, long originNanos) {
        return new CheckedWorkload(context -> new PlainAdapter(name, connections), "", originNanos);
    }

    /** @throws IllegalStateException if a call does not end */
    public History finish() throws InterruptedException {
        run.stop(LOAD.timeout().plusSeconds(5));
        return new History(run.toRecord());
    }

    /** The calls of a finished workload, which another process can judge. */
    public record History(ClientRecord client) implements Serializable {

        public ClientResult judge(
                RedisCommands<String, String> primary,
                List<PrimaryChange> changes,
                List<FaultWindow> faults,
                long lengthNanos) {
            Map<Integer, long[]> finalValues = new HashMap<>();
            for (Key key : client.keys()) {
                Object value =
                        key.type() == Key.Type.LIST ? primary.lrange(key.name(), 0, -1) : primary.get(key.name());
                finalValues.put(key.id(), ClientRecord.parseNumbers(key, value));
            }
            ClientHistory history = new ClientHistory(
                    client.keys(),
                    client.calls(),
                    client.reports(),
                    changes,
                    finalValues,
                    SlotPlacement.single(),
                    ApplicationPauses.fromFaults(faults));
            ClientJudge.Conditions conditions =
                    new ClientJudge.Conditions(faults, lengthNanos, true, null, false, List.of());
            return ClientJudge.judge(client.name(), client.settings(), history, conditions, client.readsByReplica());
        }
    }
}
