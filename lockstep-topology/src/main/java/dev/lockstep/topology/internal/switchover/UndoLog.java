package dev.lockstep.topology.internal.switchover;

import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/** A stack of actions that revert the temporary server changes of a switchover. */
final class UndoLog {

    private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(3);

    private record Step(String manualInstruction, Runnable action) {}

    private final SwitchoverContext context;
    private final Deque<Step> steps = new ArrayDeque<>();

    UndoLog(SwitchoverContext context) {
        this.context = context;
    }

    /**
     * Registers how to revert a change that is about to be made.
     *
     * @param manualInstruction what the operator must do if the action fails
     */
    void push(String manualInstruction, Runnable action) {
        steps.push(new Step(manualInstruction, action));
    }

    /** Drops the latest step, which no longer needs to be undone. */
    void discardLast() {
        steps.pop();
    }

    /** Runs all actions, the latest first. Returns the manual instructions of those that failed. */
    List<String> undoAll() {
        List<String> failedSteps = new ArrayList<>();
        while (!steps.isEmpty()) {
            Step step = steps.pop();
            RedisException failure = context.retry(RETRY_TIMEOUT, step.action());
            if (failure != null) {
                failedSteps.add(
                        step.manualInstruction() + " (the automatic attempt failed: " + failure.getMessage() + ")");
            }
        }
        return failedSteps;
    }
}
