package dev.lockstep.drill;

/** A kind of consistency or availability violation that a drill can detect in a client. One occurrence makes the verdict INVALID. */
public enum Anomaly {
    OWN_WRITE_NOT_READ("read-your-writes violation", "A session read a value older than its own last write."),
    READ_WENT_BACK("non-monotonic read", "A session read a value older than one it had already read."),
    STALENESS_EXCEEDED("staleness bound exceeded", "A read returned data older than the configured maximum staleness."),
    NEAR_CACHE_TOO_OLD(
            "near-cache value too old", "A near cache returned data older than the configured maximum staleness."),
    ROLLBACK_NOT_REPORTED(
            "rollback not reported",
            "A failover rolled back data that a session had seen, and the client did not report it."),
    OLDER_VALUE_RETURNED(
            "stale read from the primary",
            "The primary returned a value older than a confirmed write, and no failover had rolled that write back."),
    CONFIRMED_WRITE_LOST(
            "confirmed write lost",
            "A write was lost that should have survived: either all replicas had confirmed it, or one"
                    + " replica had confirmed it and only the primary failed."),
    LOST_IN_SWITCHOVER("lost in a switchover", "A write acknowledged during a planned switchover was lost."),
    LOSS_NOT_REPORTED("loss not reported", "An acknowledged write was lost, and the client did not report the loss."),
    LOSS_MADE_UP(
            "false loss report",
            "The client reported a write as lost, but the write is present and no failover occurred."),
    APPLIED_TWICE("applied twice", "A single INCR or RPUSH call was applied more than once."),
    VALUE_OUT_OF_NOWHERE(
            "phantom value",
            "A read returned a value that was never written, or whose write was reported as not applied."),
    READ_NOT_ANSWERED(
            "read unavailable",
            "A read failed or waited for a primary, although the replicas were reachable and had the required data.");

    private final String title;
    private final String meaning;

    Anomaly(String title, String meaning) {
        this.title = title;
        this.meaning = meaning;
    }

    /** A few words for a table, such as {@code read-your-writes violation}. */
    public String title() {
        return title;
    }

    /** A one-sentence explanation. */
    public String meaning() {
        return meaning;
    }
}
