package dev.lockstep.readthrough.internal.follow.log;

import java.util.Map;

/** Who runs a database server, which decides how its settings are changed. Host names do not tell, since they may be aliases. */
public enum Hosting {
    SELF_MANAGED("Add this to the server's configuration under [mysqld], and restart the server:"),
    RDS("On Amazon RDS, set this in a custom DB parameter group of the instance, and reboot the instance:"),
    AURORA("On Amazon Aurora, set this in a custom DB cluster parameter group, and reboot the writer instance:");

    /** Introduces the settings that SQL cannot change for good. */
    public final String settingsHeading;

    Hosting(String settingsHeading) {
        this.settingsHeading = settingsHeading;
    }

    public boolean isAmazon() {
        return this != SELF_MANAGED;
    }

    /** @param variables the server's global variables, which every user may read */
    public static Hosting ofMysql(Map<String, String> variables) {
        String installation = variables.getOrDefault("basedir", "");
        if (variables.containsKey("aurora_version") || installation.contains("mysql_aurora")) {
            return AURORA;
        }
        return installation.contains("/rdsdbbin/") ? RDS : SELF_MANAGED;
    }
}
