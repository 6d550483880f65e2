package dev.lockstep.readthrough.internal.cache.config;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each warning once, so that a fault of the set-up does not fill the log with each call. */
public final class Warnings {

    /** The logger of the public class, which users can configure by name. */
    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");

    private final Set<String> logged = ConcurrentHashMap.newKeySet();

    public void warnOnce(String format, Object... arguments) {
        if (!logged.contains(format) && logged.add(format)) {
            log.warn(format, arguments);
        }
    }
}
