package dev.lockstep.spring.internal.session;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.client.SessionToken;
import dev.lockstep.topology.Position;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The text of the token in a cookie or a header: {@code ID:TOKEN|ID:TOKEN}, with the ID and the {@link SessionToken} of each
 * {@linkplain TokenPart part}. A session token is {@code 1}, the version, and then {@code ~LABEL~REPLICATION_ID~OFFSET} for each shard,
 * with a URL-encoded label. A primary-only part is thus {@code ID:1}. A program without Spring sends a session token without {@code ID:}.
 */
public final class TokenCodec {

    /** Browsers keep cookies of up to 4 KB, name and attributes included. */
    static final int MAX_LENGTH = 3800;

    private static final Pattern DEPLOYMENT_ID = Pattern.compile("[0-9a-f]{16}");

    private TokenCodec() {}

    /** @throws IllegalArgumentException if the text is not a token */
    public static List<TokenPart> decode(String text) {
        if (text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException("The token has more than " + MAX_LENGTH + " characters");
        }
        return Stream.of(text.strip().split("\\|", -1))
                .map(TokenCodec::decodePart)
                .toList();
    }

    private static TokenPart decodePart(String text) {
        int colon = text.indexOf(':');
        String deploymentId = colon < 0 ? TokenPart.NO_DEPLOYMENT_ID : text.substring(0, colon);
        if (colon >= 0 && !DEPLOYMENT_ID.matcher(deploymentId).matches()) {
            throw new IllegalArgumentException("Expected a deployment ID of 16 hexadecimal digits");
        }
        String token = text.substring(colon + 1);
        Map<String, Position> positions = positions(SessionToken.parse(token));
        if (!textOf(positions).equals(token)) { // the map has swallowed a repeated label
            throw new IllegalArgumentException("Expected one position for each shard");
        }
        return new TokenPart(deploymentId, positions);
    }

    static Map<String, Position> positions(SessionToken token) {
        String[] fields = token.toString().split("~", -1);
        Map<String, Position> positions = new LinkedHashMap<>();
        for (int i = 1; i < fields.length; i += 3) { // after the version: label, replication ID, offset
            positions.put(
                    URLDecoder.decode(fields[i], UTF_8), new Position(fields[i + 1], Long.parseLong(fields[i + 2])));
        }
        return positions;
    }

    static SessionToken toSessionToken(Map<String, Position> positions) {
        return SessionToken.parse(textOf(positions));
    }

    private static String textOf(Map<String, Position> positions) {
        StringBuilder text = new StringBuilder("1");
        positions.forEach((label, position) -> text.append('~')
                .append(URLEncoder.encode(label, UTF_8))
                .append('~')
                .append(position.replicationId())
                .append('~')
                .append(position.offset()));
        return text.toString();
    }

    /**
     * Encodes to at most {@link #MAX_LENGTH} characters. Until the text fits, the largest parts lose their positions, so that their
     * deployments' reads go to the primaries. If even that is too long, one primary-only part stands for all deployments.
     *
     * @param onTruncated runs if a part loses its positions
     */
    static String encode(List<TokenPart> parts, Runnable onTruncated) {
        String text = join(parts);
        if (text.length() <= MAX_LENGTH) {
            return text;
        }
        onTruncated.run();
        List<TokenPart> largestFirst = new ArrayList<>(parts);
        largestFirst.sort(Comparator.comparingInt(part -> -part.positions().size()));
        for (int i = 0; i < largestFirst.size() && text.length() > MAX_LENGTH; i++) {
            largestFirst.set(i, TokenPart.primaryOnly(largestFirst.get(i).deploymentId()));
            text = join(largestFirst);
        }
        return text.length() <= MAX_LENGTH ? text : join(List.of(TokenPart.primaryOnly(TokenPart.ALL_DEPLOYMENTS)));
    }

    private static String join(List<TokenPart> parts) {
        return parts.stream()
                .map(part -> part.deploymentId() + ":" + textOf(part.positions()))
                .collect(Collectors.joining("|"));
    }
}
