package dev.lockstep.readthrough;

/**
 * What is put into Redis of a value that was loaded, and for how long.
 *
 * @param payload says when it is to be refreshed, if somebody wants that
 * @param millis 0 if it is not kept
 */
record Life(String payload, long millis) {

    /** Each one stays for up to a tenth less than it may, so that what was loaded together does not expire together. */
    static Life of(String loaded, CacheSpec<?> spec, Sources sources) {
        long most = Payload.isAbsent(loaded) ? spec.absenceMillis() : spec.expiryMillis();
        if (most == 0) {
            return new Life(loaded, 0);
        }
        long millis = Math.max(1, most - (long) (most * sources.random().getAsDouble() / 10));
        long calm = millis - spec.aheadMillis();
        boolean refreshes = spec.aheadMillis() > 0 && calm > 0;
        return new Life(refreshes ? Payload.due(loaded, sources.date().getAsLong() + calm) : loaded, millis);
    }
}
