package dev.lockstep.readthrough.internal.follow.log;

/** How messages name the follower's settings, with and without Spring. */
public final class SettingNames {

    public static final String TABLES = "lockstep.follow.tables or CachedDatabase.followTables";
    public static final String TABLES_ADVICE = "List your tables, or * for all, in " + TABLES
            + ". At the next startup, Lockstep prints any SQL that you need to run";
    public static final String URL_HINT = "set the JDBC URL with lockstep.follow.url or CachedDatabase.followAs";
    public static final String LOGIN_HINT =
            "Check the credentials in lockstep.follow.username and lockstep.follow.password, or those passed to"
                    + " CachedDatabase.followAs";

    private SettingNames() {}
}
