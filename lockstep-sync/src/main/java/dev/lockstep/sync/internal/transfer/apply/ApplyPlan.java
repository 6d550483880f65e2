package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.CommandEffect;
import java.util.List;
import java.util.Map;

/**
 * The ordered steps that apply one replicated command or transaction to the target. Immutable.
 *
 * @param steps empty if nothing changes
 */
public record ApplyPlan(List<Step> steps) {

    public sealed interface Step {

        /** Single-slot commands, grouped by slot. The commands of a slot commit together. */
        record SlotLocal(Map<Integer, List<TargetCommand>> bySlot) implements Step {}

        /** An operation that spans several slots, or all of them. */
        record CrossSlot(CommandEffect.CrossSlot effect, int database) implements Step {}
    }

    public ApplyPlan {
        steps = List.copyOf(steps);
    }

    /** The commands of the plan's only step. Requires {@link #isSlotLocal}. */
    public Map<Integer, List<TargetCommand>> commandsBySlot() {
        return steps.isEmpty() ? Map.of() : ((Step.SlotLocal) steps.getFirst()).bySlot();
    }

    /** Whether no step concerns several slots. */
    public boolean isSlotLocal() {
        return steps.isEmpty() || (steps.size() == 1 && steps.getFirst() instanceof Step.SlotLocal);
    }
}
