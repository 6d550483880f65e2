package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The acknowledged writes of one list or counter, in the order of invocation, split by whether the final read found them. For a
 * counter, the last writes count as the lost ones.
 */
record Acknowledged(Key key, List<RecordedCall> there, List<RecordedCall> gone) {

    /** Covers every key whose final value shows its losses: each element is pushed once, and each counter has one caller. */
    static List<Acknowledged> of(ClientHistory history) {
        Map<Integer, List<RecordedCall>> writes = history.calls().stream()
                .filter(call -> call.ok() && (call.op().isAppend() || call.op() == Op.INCREMENT))
                .collect(Collectors.groupingBy(RecordedCall::key));
        List<Acknowledged> all = new ArrayList<>();
        for (Key key : history.keys()) {
            long[] held = history.finals().get(key.id());
            if (held != null && key.type() != Key.Type.REGISTER) {
                all.add(of(key, writes.getOrDefault(key.id(), List.of()), held));
            }
        }
        return all;
    }

    private static Acknowledged of(Key key, List<RecordedCall> writes, long[] held) {
        if (key.type() == Key.Type.COUNTER) {
            int there = (int) Math.min(writes.size(), Math.max(0, held[0]));
            return new Acknowledged(key, writes.subList(0, there), writes.subList(there, writes.size()));
        }
        Set<Long> elements = Arrays.stream(held).boxed().collect(Collectors.toSet());
        Map<Boolean, List<RecordedCall>> split =
                writes.stream().collect(Collectors.groupingBy(write -> elements.contains(write.value())));
        return new Acknowledged(key, split.getOrDefault(true, List.of()), split.getOrDefault(false, List.of()));
    }

    Stream<RecordedCall> all() {
        return Stream.concat(there.stream(), gone.stream());
    }

    int count() {
        return there.size() + gone.size();
    }

    boolean isList() {
        return key.type() == Key.Type.LIST;
    }
}
