package dev.lockstep.drill.internal.faults;

import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.LongStream;

/** Schedules as text, for the tests that pin them. */
public final class ScheduleText {

    public static final String WHY_PINNED =
            "Reports repeat a drill by its seed, so leave a new fault out of the default faults";

    private ScheduleText() {}

    /** Each fault as KIND@BEGIN+LENGTH/DELAY#PICK, in milliseconds. */
    public static List<String> of(Schedule schedule) {
        return schedule.steps().stream()
                .map(step -> step.fault().kind().id() + "@" + step.at().toMillis() + "+"
                        + step.fault().duration().toMillis() + "/"
                        + step.fault().delay().toMillis() + "#" + step.fault().selector())
                .toList();
    }

    /** A checksum of what the seeds from 1 to 300 do. */
    public static int checksum(LongFunction<List<String>> ofSeed) {
        return LongStream.rangeClosed(1, 300).mapToObj(ofSeed).toList().hashCode();
    }
}
