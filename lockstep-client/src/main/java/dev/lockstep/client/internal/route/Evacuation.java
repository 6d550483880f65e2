package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Waits until no call of some slots is in flight to their former owner. Calls that come back go to the slots' crossings, in order.
 *
 * <p>An evacuation begins once no thread submits calls of these slots to the former owner any more.
 */
final class Evacuation implements Attempt.Own {

    private static final long PAUSE = TimeUnit.MILLISECONDS.toNanos(1);

    private final ShardRoute from;
    private final Map<Integer, Crossing> crossings;

    Evacuation(ShardRoute from, Map<Integer, Crossing> crossings) {
        this.from = from;
        this.crossings = crossings;
        from.primary.evacuating(1);
    }

    private void over() {
        from.primary.evacuating(-1);
        crossings.values().forEach(Crossing::evacuated);
    }

    /**
     * With a link, sends a PING: all earlier calls are answered or come back before its reply. Without a link, the lane holds all
     * calls that came back, in order, and this method takes them.
     */
    void go() {
        List<Call> held = from.primary.takeHeld(call -> crossings.containsKey(call.slot));
        if (held != null) {
            for (Call call : held) {
                Crossing crossing = crossings.get(call.slot);
                if (crossing != null) {
                    crossing.giveBack(call);
                }
            }
            over();
            return;
        }
        NodeLink link = from.primary.steady();

        if (link == null || !link.send(OwnCommand.text(CommandType.PING), this)) {
            from.context.scheduler.later(PAUSE, this::go);
        }
    }

    @Override
    public void answered(Attempt attempt) {
        if (from.primary.steady() == attempt.link) {
            over();
        } else {
            go();
        }
    }

    @Override
    public void lost() {
        go();
    }
}
