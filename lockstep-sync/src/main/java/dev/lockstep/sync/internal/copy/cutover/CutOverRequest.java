package dev.lockstep.sync.internal.copy.cutover;

import java.time.Duration;
import java.util.Properties;

/**
 * A request that a running copy cut over: stop the source's writes, verify the target, and end. It is stored in a key of the target, which
 * the copy polls. Immutable.
 *
 * @param recipient the process that held the target's lease when the request was made. No other process may execute it.
 * @param isCancelled whether the sender has withdrawn it
 * @param instruction the current step, in a request from the leader of a shared copy to another process; otherwise always the initial one
 */
public record CutOverRequest(
        String id, String recipient, Options options, boolean isCancelled, MemberInstruction instruction) {

    /**
     * The user's options.
     *
     * @param hold how long the source's writes stay paused after the cut-over
     * @param mayPause whether CLIENT PAUSE may be used; if not, the operator stops the writers
     * @param comparesPaused whether all keys are compared after writes have stopped, rather than only the last changes
     * @param minQuietPeriod without a pause, the minimum time without writes after which the writers count as stopped
     * @param leavesSourceOpen whether the source accepts writes again afterwards
     */
    public record Options(
            Duration hold,
            boolean mayPause,
            boolean comparesPaused,
            Duration minQuietPeriod,
            boolean leavesSourceOpen) {

        public static final Options DEFAULTS = new Options(
                /* hold= */ Duration.ZERO,
                /* mayPause= */ true,
                /* comparesPaused= */ false,
                /* minQuietPeriod= */ Duration.ZERO,
                /* leavesSourceOpen= */ false);

        public Options withHold(Duration time) {
            return new Options(time, mayPause, comparesPaused, minQuietPeriod, leavesSourceOpen);
        }

        public Options withMayPause(boolean allowed) {
            return new Options(hold, allowed, comparesPaused, minQuietPeriod, leavesSourceOpen);
        }

        public Options withComparesPaused(boolean all) {
            return new Options(hold, mayPause, all, minQuietPeriod, leavesSourceOpen);
        }

        public Options withMinQuietPeriod(Duration time) {
            return new Options(hold, mayPause, comparesPaused, time, leavesSourceOpen);
        }

        public Options withLeavesSourceOpen(boolean open) {
            return new Options(hold, mayPause, comparesPaused, minQuietPeriod, open);
        }
    }

    CutOverRequest withRecipient(String owner) {
        return new CutOverRequest(id, owner, options, isCancelled, instruction);
    }

    CutOverRequest cancelled() {
        return new CutOverRequest(id, recipient, options, /* isCancelled= */ true, instruction);
    }

    CutOverRequest withInstruction(MemberInstruction next) {
        return new CutOverRequest(id, recipient, options, isCancelled, next);
    }

    /** The property names are a stored format, so some differ from the names in the code. */
    Properties toProperties() {
        Properties fields = new Properties();
        fields.setProperty("id", id);
        fields.setProperty("addressee", recipient);
        fields.setProperty("hold", options.hold.toString());
        fields.setProperty("may-pause", Boolean.toString(options.mayPause));
        fields.setProperty("compares-paused", Boolean.toString(options.comparesPaused));
        fields.setProperty("quiet", options.minQuietPeriod.toString());
        fields.setProperty("leaves-open", Boolean.toString(options.leavesSourceOpen));
        fields.setProperty("called-off", Boolean.toString(isCancelled));
        instruction.writeTo(fields);
        return fields;
    }

    /** @throws RuntimeException if the fields are not those of {@link #toProperties} */
    static CutOverRequest fromProperties(Properties fields) {
        return new CutOverRequest(
                fields.getProperty("id", ""),
                fields.getProperty("addressee", ""),
                new Options(
                        Duration.parse(fields.getProperty("hold", "")),
                        Boolean.parseBoolean(fields.getProperty("may-pause")),
                        Boolean.parseBoolean(fields.getProperty("compares-paused")),
                        Duration.parse(fields.getProperty("quiet", "")),
                        Boolean.parseBoolean(fields.getProperty("leaves-open"))),
                Boolean.parseBoolean(fields.getProperty("called-off")),
                MemberInstruction.fromProperties(fields));
    }
}
