package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Follow;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.FollowedDataSource;
import java.util.Map;
import java.util.Set;

/** Resolves {@code lockstep.follow.*} for one DataSource. */
public final class FollowSettings {

    private FollowSettings() {}

    /** The DataSource's own settings, and the common ones where it has none. */
    static FollowedDataSource of(Follow common, String beanName) {
        FollowedDataSource own = common.dataSource().entrySet().stream()
                .filter(entry -> matches(entry.getKey(), beanName))
                .map(Map.Entry::getValue)
                .findAny()
                .orElse(new FollowedDataSource(null, null, null, common.tables()));
        return new FollowedDataSource(
                own.url() != null ? own.url() : common.url(),
                own.username() != null ? own.username() : common.username(),
                // The common password belongs to the common user.
                own.password() != null || own.username() != null ? own.password() : common.password(),
                own.tables().isEmpty() ? common.tables() : own.tables());
    }

    /** What to add to an error that names the common properties. */
    static String hint(Follow common, String beanName) {
        String own = "lockstep.follow.data-source." + beanName + ".*";
        Set<String> names = common.dataSource().keySet();
        return names.stream().anyMatch(name -> matches(name, beanName))
                ? "For the DataSource " + beanName + ", " + own + " takes precedence over lockstep.follow.*."
                : "To configure only the DataSource " + beanName + ", use " + own + "."
                        + (names.isEmpty() ? "" : " Such properties exist only for " + names + ".");
    }

    /** Ignores case, dashes and underscores, since environment variables lose them. */
    public static boolean matches(String key, String beanName) {
        return key.replaceAll("[-_]", "").equalsIgnoreCase(beanName.replaceAll("[-_]", ""));
    }
}
