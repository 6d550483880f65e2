package dev.lockstep.spring.internal.support;

import java.util.Map;

/**
 * A bean that contributes to the configuration report in the log and in health. It is called once all singletons are initialized,
 * and at each health check, so it must not wait for a server.
 */
public interface EffectiveSettings {

    /** A short description for each cache name or pattern. Descriptions of one name from several beans are joined. */
    default Map<String, String> caches() {
        return Map.of();
    }

    /** The reason for each property that is set and has no effect. */
    default Map<String, String> ineffectiveProperties() {
        return Map.of();
    }

    /** Runtime state to show in the health details only. It does not affect the health status. */
    default Map<String, String> healthDetails() {
        return Map.of();
    }
}
