package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.KeyFilter;
import dev.lockstep.sync.internal.key.KeyMap;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a comparison. Immutable.
 *
 * @param databases by number; none for all that have keys
 * @param rate keys per second at the most; 0 for no limit
 * @param named how many differing keys, and how many unsettled ones, are named at most
 * @param patience how long a key may take to settle
 * @param fieldExpiry whether the expiry times of hash fields count
 * @param shared whether the target may have function libraries of other sources
 */
record VerifySettings(
        KeyFilter filter,
        Set<Integer> databases,
        long rate,
        int named,
        Duration patience,
        KeyMap map,
        boolean fieldExpiry,
        boolean shared) {

    static final VerifySettings USUAL =
            new VerifySettings(KeyFilter.ALL, Set.of(), 0, 100, Duration.ofSeconds(10), KeyMap.NONE, true, false);

    VerifySettings withFilter(KeyFilter other) {
        return new VerifySettings(other, databases, rate, named, patience, map, fieldExpiry, shared);
    }

    VerifySettings withDatabases(Set<Integer> others) {
        return new VerifySettings(filter, Set.copyOf(others), rate, named, patience, map, fieldExpiry, shared);
    }

    VerifySettings withRate(long other) {
        return new VerifySettings(filter, databases, other, named, patience, map, fieldExpiry, shared);
    }

    VerifySettings withNamed(int other) {
        return new VerifySettings(filter, databases, rate, other, patience, map, fieldExpiry, shared);
    }

    VerifySettings withPatience(Duration other) {
        return new VerifySettings(filter, databases, rate, named, other, map, fieldExpiry, shared);
    }

    VerifySettings withFieldExpiry(boolean other) {
        return new VerifySettings(filter, databases, rate, named, patience, map, other, shared);
    }

    VerifySettings withMap(KeyMap other) {
        return new VerifySettings(filter, databases, rate, named, patience, other, fieldExpiry, shared);
    }

    VerifySettings withSharedTarget() {
        return new VerifySettings(filter, databases, rate, named, patience, map, fieldExpiry, true);
    }

    /** The selected databases of the source that become this one of the target. */
    List<Integer> sourceDatabases(int target) {
        return map.sourceDatabases(target).stream()
                .filter(source -> databases.isEmpty() || databases.contains(source))
                .toList();
    }

    /** The source's name for a key of the target; null if that is not selected. */
    byte @Nullable [] sourceName(byte[] target) {
        byte[] name = map.sourceName(target);
        return name != null && filter.takes(name) && KeyFilter.ALL.takes(target) ? name : null;
    }
}
