package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Waits until no call for a set of cluster slots is in flight to their former owner. Unexecuted calls return, in order, to each slot's
 * {@link SlotHandoff}, which queues them for the new owner.
 *
 * <p>A drain starts once no thread submits calls for these slots to the former owner any more.
 */
final class SlotDrain implements Attempt.Callback {

    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private final ShardRoute source;
    private final Map<Integer, SlotHandoff> handoffsBySlot;

    SlotDrain(ShardRoute source, Map<Integer, SlotHandoff> handoffsBySlot) {
        this.source = source;
        this.handoffsBySlot = handoffsBySlot;
        // While a drain is registered, an unresponsive connection to the source is closed sooner.
        source.primary.adjustSlotDrainCount(1);
    }

    private void complete() {
        source.primary.adjustSlotDrainCount(-1);
        handoffsBySlot.values().forEach(SlotHandoff::onDrained);
    }

    /**
     * If the former owner is connected, sends a PING: all earlier calls are answered or redirected before its reply. Otherwise all
     * unexecuted calls are held in its queue, in order, and are taken from there.
     */
    void drain() {
        List<Call> held = source.primary.removeHeldIfDisconnected(call -> handoffsBySlot.containsKey(call.slot));
        if (held != null) {
            for (Call call : held) {
                SlotHandoff handoff = handoffsBySlot.get(call.slot);
                if (handoff != null) {
                    handoff.requeue(call);
                }
            }
            complete();
            return;
        }
        NodeLink link = source.primary.stableLink();

        if (link == null || !link.send(InternalCommands.text(CommandType.PING), this)) {
            source.context.scheduler.schedule(RETRY_DELAY_NANOS, this::drain);
        }
    }

    @Override
    public void onReply(Attempt attempt) {
        if (source.primary.stableLink() == attempt.link) {
            complete();
        } else {
            drain();
        }
    }

    @Override
    public void onConnectionLost() {
        drain();
    }
}
