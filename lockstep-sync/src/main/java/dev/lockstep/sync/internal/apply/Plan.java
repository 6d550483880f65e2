package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.Effect;
import java.util.List;
import java.util.Map;

/**
 * The steps that apply one unit to a target, in order. Immutable.
 *
 * @param steps none if the unit changes nothing
 */
public record Plan(List<Step> steps) {

    public sealed interface Step {

        /** Commands on one slot each. The commands of a slot commit together. */
        record Local(Map<Integer, List<TargetCommand>> bySlot) implements Step {}

        /** An effect on several slots, or on all. */
        record Crossing(Effect.Across effect, int database) implements Step {}
    }

    public Plan {
        steps = List.copyOf(steps);
    }

    /** The only step of a plan that {@link #isLocal is local}. */
    public Map<Integer, List<TargetCommand>> local() {
        return steps.isEmpty() ? Map.of() : ((Step.Local) steps.get(0)).bySlot();
    }

    /** Whether no step concerns several slots. */
    public boolean isLocal() {
        return steps.isEmpty() || (steps.size() == 1 && steps.get(0) instanceof Step.Local);
    }
}
