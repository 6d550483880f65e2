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
 * The wait until no call of some slots is on the way to their former owner any more; what comes back goes to the crossings
 * of these slots, in order.
 *
 * <p>Begun once nobody submits calls of these slots to the former owner any longer.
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
     * While there is a link, what was sent on it comes back from there, before the answer to a command sent after it. While
     * there is none, everything that came back is held, in order.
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
