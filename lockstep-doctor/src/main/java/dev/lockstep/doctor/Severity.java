package dev.lockstep.doctor;

import java.util.List;

/** How bad a finding is. */
public enum Severity {
    /** Worth knowing; nothing to do about it. */
    NOTE,
    /** It will lose data, serve old data or hold a failover up once something else happens. */
    WARN,
    /** Something does not work now, or a failover cannot succeed. */
    ERROR;

    /** Whether any of these findings has at least this severity. */
    public boolean isReached(List<Finding> findings) {
        return findings.stream().anyMatch(finding -> finding.severity().compareTo(this) >= 0);
    }
}
