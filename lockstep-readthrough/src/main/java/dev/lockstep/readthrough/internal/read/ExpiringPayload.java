package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;

/**
 * The payload that Redis gets for a loaded value, and its time to live.
 *
 * @param payload says when it is to be refreshed, if the cache refreshes ahead
 * @param millis 0 if it is not kept
 */
record ExpiringPayload(String payload, long millis) {

    /** Shortens each expiry by up to a tenth, so that values that were loaded together do not expire together. */
    static ExpiringPayload of(String loaded, CacheConfig<?> spec, TimeAndRandom sources) {
        return of(loaded, Long.MAX_VALUE, spec, sources);
    }

    /** @param maxMillis a limit for this value alone */
    static ExpiringPayload of(String loaded, long maxMillis, CacheConfig<?> spec, TimeAndRandom sources) {
        long most = Math.min(maxMillis, Payload.isAbsent(loaded) ? spec.absenceMillis() : spec.expiryMillis());
        if (most == 0) {
            return new ExpiringPayload(loaded, 0);
        }
        long millis = Math.max(1, most - (long) (most * sources.random().getAsDouble() / 10));
        long calm = millis - spec.aheadMillis();
        boolean refreshes = spec.aheadMillis() > 0 && calm > 0;
        return new ExpiringPayload(
                refreshes ? Payload.due(loaded, sources.date().getAsLong() + calm) : loaded, millis);
    }
}
