package dev.lockstep.spring.internal;

import java.util.Map;

/**
 * A bean that contributes to the configuration report in the log and in health. It is called once all singletons are initialized,
 * and at each health check, so it must not wait for a server.
 */
public interface EffectiveSettings {

    /** A short description for each cache name or pattern. Descriptions of one name from several beans are joined. */
    Map<String, String> caches();

    /** The reason for each property that is set and has no effect. */
    Map<String, String> ineffectiveProperties();

    /** Runtime state to show in the health details only. It does not affect the health status. */
    default Map<String, String> healthDetails() {
        return Map.of();
    }
}
