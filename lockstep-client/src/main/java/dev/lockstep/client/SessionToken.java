package dev.lockstep.client;

import dev.lockstep.topology.Position;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The replication position that a {@link Session} has seen in each shard, as compact text for an HTTP header, a message or another process.
 * Immutable.
 *
 * <p>A token holds replication IDs and offsets, but no data and no secrets. Its text, {@code 1~shard~replicationId~offset}, repeats
 * the last three parts for each shard, and needs no quoting in a header or a URL. A Redis Cluster's shards are named after their slots.
 */
public final class SessionToken {

    private static final String VERSION = "1";

    private final Map<String, Position> positionsByShard;

    SessionToken(Map<String, Position> positionsByShard) {
        this.positionsByShard = new LinkedHashMap<>(positionsByShard);
    }

    /**
     * Parses the text of a token.
     *
     * @throws IllegalArgumentException if the text is no token. The message says what was expected
     */
    public static SessionToken parse(String text) {
        String[] parts = text.strip().split("~", -1);
        if (!parts[0].equals(VERSION) || parts.length % 3 != 1) {
            throw malformed("starts with 1~ and lists shard~replicationId~offset for each shard");
        }
        Map<String, Position> positionsByShard = new LinkedHashMap<>();
        for (int i = 1; i < parts.length; i += 3) {
            if (!isNumber(parts[i + 1], 40, 40, true) || !isNumber(parts[i + 2], 1, 18, false)) {
                throw malformed("contains a replication ID of 40 hexadecimal digits and an offset");
            }
            positionsByShard.put(
                    URLDecoder.decode(parts[i], StandardCharsets.UTF_8),
                    new Position(parts[i + 1], Long.parseLong(parts[i + 2])));
        }
        return new SessionToken(positionsByShard);
    }

    /** Faster than a regular expression, which matters since each web request parses a token. */
    private static boolean isNumber(String text, int minDigits, int maxDigits, boolean hexadecimal) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if ((c < '0' || c > '9') && (!hexadecimal || c < 'a' || c > 'f')) {
                return false;
            }
        }
        return text.length() >= minDigits && text.length() <= maxDigits;
    }

    private static IllegalArgumentException malformed(String expected) {
        return new IllegalArgumentException(
                "Invalid session token: expected a string that " + expected + ", as returned by Session.token()");
    }

    Map<String, Position> positionsByShard() {
        return positionsByShard;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof SessionToken token && token.positionsByShard.equals(positionsByShard);
    }

    @Override
    public int hashCode() {
        return positionsByShard.hashCode();
    }

    /** The text that {@link #parse} reads. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder(VERSION);
        positionsByShard.forEach((shard, position) -> text.append('~')
                .append(URLEncoder.encode(shard, StandardCharsets.UTF_8).replace("~", "%7E"))
                .append('~')
                .append(position.replicationId())
                .append('~')
                .append(position.offset()));
        return text.toString();
    }
}
