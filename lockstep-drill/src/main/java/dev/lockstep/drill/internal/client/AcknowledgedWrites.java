package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The acknowledged writes to one list or counter in a drill, in invocation order, split by whether they were still present at the end. A
 * counter shows only how many increments were lost, so the last increments are taken to be the lost ones.
 */
record AcknowledgedWrites(Key key, List<RecordedCall> survived, List<RecordedCall> lost) {

    /**
     * Returns an entry for each list and counter whose final value could be read. That value reveals the losses, because each element is
     * pushed once and each counter has one caller. Registers are skipped.
     */
    static List<AcknowledgedWrites> of(ClientHistory history) {
        Map<Integer, List<RecordedCall>> writes = history.calls().stream()
                .filter(call -> call.ok() && (call.op().isAppend() || call.op() == Op.INCREMENT))
                .collect(Collectors.groupingBy(RecordedCall::key));
        List<AcknowledgedWrites> result = new ArrayList<>();
        for (Key key : history.keys()) {
            long[] finalValues = history.finalValues().get(key.id());
            if (finalValues != null && key.type() != Key.Type.REGISTER) {
                result.add(of(key, writes.getOrDefault(key.id(), List.of()), finalValues));
            }
        }
        return result;
    }

    private static AcknowledgedWrites of(Key key, List<RecordedCall> writes, long[] finalValues) {
        if (key.type() == Key.Type.COUNTER) {
            int survivedCount = (int) Math.min(writes.size(), Math.max(0, finalValues[0]));
            return new AcknowledgedWrites(
                    key, writes.subList(0, survivedCount), writes.subList(survivedCount, writes.size()));
        }
        Set<Long> elements = Arrays.stream(finalValues).boxed().collect(Collectors.toSet());
        Map<Boolean, List<RecordedCall>> bySurvival =
                writes.stream().collect(Collectors.groupingBy(write -> elements.contains(write.value())));
        return new AcknowledgedWrites(
                key, bySurvival.getOrDefault(true, List.of()), bySurvival.getOrDefault(false, List.of()));
    }

    Stream<RecordedCall> all() {
        return Stream.concat(survived.stream(), lost.stream());
    }

    int count() {
        return survived.size() + lost.size();
    }

    boolean isList() {
        return key.type() == Key.Type.LIST;
    }
}
