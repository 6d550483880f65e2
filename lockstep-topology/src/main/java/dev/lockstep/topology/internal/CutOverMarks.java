package dev.lockstep.topology.internal;

import java.util.Collection;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The part of the cut-over marks' format that {@code sync} writes and clients read. */
public final class CutOverMarks {

    /** A hash in slot 0 of database 0. Each value is a time, a copy's name and the source's URI, with spaces between them. */
    public static final String KEY = "lockstep:ck:{1bz}:ended";

    /** It follows the URI, which earlier releases only print. Their marks lack it. */
    private static final Pattern REPLICATION_IDS = Pattern.compile(" replid=([0-9a-f,]+)$");

    private CutOverMarks() {}

    /** Appends the source's replication IDs, if it has any. */
    public static String withReplicationIds(String mark, Collection<String> replicationIds) {
        String ids =
                replicationIds.stream().filter(id -> id.matches("[0-9a-f]+")).collect(Collectors.joining(","));
        return ids.isEmpty() ? mark : mark + " replid=" + ids;
    }

    public static String withoutReplicationIds(String mark) {
        return REPLICATION_IDS.matcher(mark).replaceFirst("");
    }

    public static List<String> replicationIdsOf(String mark) {
        Matcher ids = REPLICATION_IDS.matcher(mark);
        return ids.find() ? List.of(ids.group(1).split(",", -1)) : List.of();
    }
}
