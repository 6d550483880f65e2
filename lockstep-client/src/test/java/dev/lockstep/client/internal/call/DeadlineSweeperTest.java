package dev.lockstep.client.internal.call;

import static io.lettuce.core.codec.StringCodec.UTF8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class DeadlineSweeperTest {

    private static final long TIMEOUT = 1000 * DeadlineSweeper.SWEEP_INTERVAL_NANOS;

    private final Queue<Runnable> sweeps = new ArrayDeque<>();
    private long now;

    private final DeadlineSweeper deadlines = new DeadlineSweeper(
            new Scheduler() {
                @Override
                public long nowNanos() {
                    return now;
                }

                @Override
                public void schedule(long nanos, Runnable action) {
                    sweeps.add(() -> {
                        now += nanos;
                        action.run();
                    });
                }

                @Override
                public void execute(Runnable action) {
                    throw new UnsupportedOperationException();
                }

                @Override
                public void await(CompletableFuture<?> future, long nanos) {
                    throw new UnsupportedOperationException();
                }
            },
            () -> {},
            List.of());

    private Call add() {
        return add(CommandType.PING);
    }

    private Call add(CommandType type) {
        var command = new AsyncCommand<>(new Command<>(type, new StatusOutput<>(UTF8)));
        SessionFloors floors = SessionFloors.shared((shard, seen, replicationId, known) -> {});
        CallPolicy policy = new CallPolicy(
                Freshness.PRIMARY,
                false,
                () -> TIMEOUT,
                DurabilityRequirement.NONE,
                RepairPolicy.REPORT,
                OnRollback.REPORT,
                floors);
        Call call = new Call(command, EncodedRequest.of(command), CommandTraits.of(command), -1, policy, now);
        deadlines.add(call);
        return call;
    }

    private void sweep() {
        assertThat(sweeps).hasSize(1);

        sweeps.remove().run();
    }

    @Test
    void theTimerSleepsWhileNoCallIsOpen() {
        assertThat(sweeps).isEmpty();
        add().claim();
        add().claim();
        sweep();
        sweep();
        assertThat(sweeps).isEmpty();

        Call unanswered = add();
        while (!unanswered.isDone()) {
            sweep();
        }
        assertThat(now)
                .isBetween(
                        unanswered.deadlineNanos() - DeadlineSweeper.SWEEP_INTERVAL_NANOS, unanswered.deadlineNanos());
        sweep();
        assertThat(sweeps).isEmpty();
    }

    @Test
    void afterAStallRepliesGetOneMomentToBeRead() {
        Call overdue = add();

        now += 10 * TIMEOUT;
        sweep();
        assertThat(overdue.isDone()).isFalse();

        now += 10 * TIMEOUT;
        sweep();
        assertThat(overdue.isDone()).isTrue();
    }

    @Test
    void aBlockedCallTakesFewSweepsAndEndsInTime() {
        Call pop = add(CommandType.BLPOP);
        pop.markSent(NodeAddress.parse("127.0.0.1:6379"));
        int count = 0;
        for (; !pop.isDone(); count++) {
            assertThat(deadlines.hasPendingCalls()).isTrue();
            sweep();
        }
        assertThat(count).isLessThan(100);
        assertThat(now).isBetween(pop.deadlineNanos() - DeadlineSweeper.SWEEP_INTERVAL_NANOS, pop.deadlineNanos());
    }
}
