package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.link.Attempt;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * The calls of a lost link, sorted by their {@link LossOutcome}.
 *
 * @param again the calls to send again, in order
 * @param unknown the calls that must fail
 * @param fence whether a write on the link may still run
 */
record RecoveredCalls(List<Call> again, List<Call> unknown, boolean fence) {

    static RecoveredCalls of(List<Attempt> open) {
        List<Call> again = new ArrayList<>();
        List<Call> unknown = new ArrayList<>();
        boolean fence = false;
        for (Attempt attempt : open) {
            Call call = Objects.requireNonNull(attempt.call);
            LossOutcome outcome = LossOutcome.of(attempt, call);
            fence |= outcome.fences();
            switch (outcome) {
                case SEND_AGAIN -> again.add(call);
                case FENCE_AND_REPEAT -> {
                    call.maybeApplied = true;
                    again.add(call);
                }
                case FENCE_AND_FAIL -> unknown.add(call);
                case FENCE_ONLY, FORGET -> {}
            }
        }
        return new RecoveredCalls(again, unknown, fence);
    }
}
