package dev.lockstep.sync.internal.server;

import dev.lockstep.topology.internal.InfoText;
import java.util.List;
import java.util.regex.Pattern;

/** One database's line of {@code INFO keyspace}. */
public record Keyspace(int database, long keys, long expires) {

    private static final Pattern LINE = Pattern.compile("(?m)^db(\\d+):keys=(\\d+)(?:,expires=(\\d+))?");

    public static List<Keyspace> of(InfoText info) {
        return LINE.matcher(info.text())
                .results()
                .map(line -> new Keyspace(
                        Integer.parseInt(line.group(1)),
                        Long.parseLong(line.group(2)),
                        line.group(3) == null ? 0 : Long.parseLong(line.group(3))))
                .toList();
    }
}
