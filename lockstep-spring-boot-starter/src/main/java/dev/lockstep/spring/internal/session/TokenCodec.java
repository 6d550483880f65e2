package dev.lockstep.spring.internal.session;

import dev.lockstep.client.SessionToken;
import dev.lockstep.topology.Position;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the read-your-writes token that travels in an HTTP cookie or header. The token has one <em>part</em> per Redis
 * deployment. A part maps each shard's label to the position (replication ID and offset) that the user has seen there.
 *
 * <p>The text is a version followed by entries: {@code 1~label~replicationId~offset~...}. Earlier releases parse it as a
 * {@code SessionToken}, which knows only one deployment. They must find exactly the <em>main</em> part, that of the primary connection
 * factory. In their parser the last entry of a label wins, and on a cluster an unknown label is reported as data lost in a failover. So all
 * additional entries come first and borrow a label of the main part, whose own entry then shadows them. With a main shard labelled M:
 *
 * <pre>
 * 1 ~M~(header of part 0) ~M~(position of part 0) ~M~(header of main part) ~M~(position of main part)
 * </pre>
 *
 * <p>A <em>header</em> is a pseudo-position that describes the entries after it. Its "offset" is the index of the part. Its "replication
 * ID" has 8 zeros, 16 digits of deployment ID, and 16 digits that identify a cluster shard's slots, from which the real label is restored.
 *
 * <p>Without a main part, nothing can shadow the other entries. The version is then 2, which earlier releases ignore.
 */
public final class TokenCodec {

    /** Browsers keep cookies of up to 4 KB, name and attributes included. */
    static final int MAX_LENGTH = 3800;

    private static final String HEADER_PREFIX = "0".repeat(8);
    private static final String NO_SLOTS = "0".repeat(16);
    private static final Pattern CLUSTER_LABEL = Pattern.compile(TokenPart.CLUSTER_LABEL_PREFIX + "[0-9a-f]{16}");

    private TokenCodec() {}

    /** @throws IllegalArgumentException if the text is not a token */
    public static List<TokenPart> decode(String text) {
        if (text.length() > MAX_LENGTH) {
            throw new IllegalArgumentException("The token has more than " + MAX_LENGTH + " characters");
        }
        SessionToken.parse(text.startsWith("2~") ? "1" + text.substring(1) : text); // checks each entry
        return partsOf(text);
    }

    private static List<TokenPart> partsOf(String text) {
        String[] fields = text.strip().split("~", -1);
        Map<Long, TokenPart> parts = new LinkedHashMap<>();
        long partIndex = -1;
        String slots = NO_SLOTS;
        // Each entry has three fields: label, replication ID and offset. In a header's ID, digits 8 to 23 are the
        // deployment ID, and the rest identify the slots. Entries before any header form the part with index -1.
        for (int i = 1; i < fields.length; i += 3) {
            String replicationId = fields[i + 1];
            long offset = Long.parseLong(fields[i + 2]);
            if (replicationId.startsWith(HEADER_PREFIX)) {
                partIndex = offset;
                slots = replicationId.substring(24);
                parts.putIfAbsent(
                        partIndex,
                        new TokenPart(replicationId.substring(HEADER_PREFIX.length(), 24), new LinkedHashMap<>()));
            } else {
                String label = slots.equals(NO_SLOTS)
                        ? URLDecoder.decode(fields[i], StandardCharsets.UTF_8)
                        : TokenPart.CLUSTER_LABEL_PREFIX + slots;
                parts.computeIfAbsent(
                                partIndex, any -> new TokenPart(TokenPart.NO_DEPLOYMENT_ID, new LinkedHashMap<>()))
                        .positions()
                        .put(label, new Position(replicationId, offset));
            }
        }
        return List.copyOf(parts.values());
    }

    static Map<String, Position> positions(SessionToken token) {
        List<TokenPart> parts = partsOf(token.toString());
        return parts.isEmpty() ? Map.of() : parts.get(0).positions();
    }

    static SessionToken toSessionToken(Map<String, Position> positions) {
        StringBuilder text = new StringBuilder("1");
        positions.forEach((label, position) -> append(text, label, position));
        return SessionToken.parse(text.toString());
    }

    /**
     * Encodes to at most {@link #MAX_LENGTH} characters. Until the text fits, parts become primary-only: they lose their positions, so that
     * their deployment's reads go to the primary. The largest parts go first, and the main part last.
     *
     * @param main the part that earlier releases read, which must have positions; null if there is none
     * @param onTruncated runs if a part loses its positions
     */
    static String encode(List<TokenPart> others, @Nullable TokenPart main, Runnable onTruncated) {
        String text = encodeUntruncated(others, main);
        if (text.length() <= MAX_LENGTH) {
            return text;
        }
        onTruncated.run();
        List<TokenPart> parts = new ArrayList<>(others);
        parts.sort(Comparator.comparingInt(part -> -part.positions().size()));
        for (int i = 0; i < parts.size() && text.length() > MAX_LENGTH; i++) {
            parts.set(i, TokenPart.primaryOnly(parts.get(i).deploymentId()));
            text = encodeUntruncated(parts, main);
        }
        if (text.length() <= MAX_LENGTH) {
            return text;
        }
        if (main == null) {
            return encodeUntruncated(List.of(TokenPart.primaryOnly(TokenPart.ALL_DEPLOYMENTS)), null);
        }
        List<TokenPart> all = new ArrayList<>(others);
        all.add(TokenPart.primaryOnly(main.deploymentId()));
        return encode(all, null, onTruncated);
    }

    private static String encodeUntruncated(List<TokenPart> others, @Nullable TokenPart main) {
        StringBuilder text = new StringBuilder(main == null ? "2" : "1");
        String shadowedLabel =
                main == null ? "" : main.positions().keySet().iterator().next();
        int partIndex = 0;
        for (TokenPart part : others) {
            if (part.isPrimaryOnly()) {
                append(text, shadowedLabel, header(part, "", partIndex));
            }
            for (Map.Entry<String, Position> shard : part.positions().entrySet()) {
                append(text, shadowedLabel, header(part, shard.getKey(), partIndex));
                append(text, shadowedLabel, shard.getValue());
            }
            partIndex++;
        }
        if (main != null) {
            append(text, shadowedLabel, header(main, "", partIndex));
            main.positions().forEach((label, position) -> append(text, label, position));
        }
        return text.toString();
    }

    private static Position header(TokenPart part, String label, int partIndex) {
        String slots = CLUSTER_LABEL.matcher(label).matches()
                ? label.substring(TokenPart.CLUSTER_LABEL_PREFIX.length())
                : NO_SLOTS;
        return new Position(HEADER_PREFIX + part.deploymentId() + slots, partIndex);
    }

    private static void append(StringBuilder text, String label, Position position) {
        text.append('~').append(URLEncoder.encode(label, StandardCharsets.UTF_8));
        text.append('~').append(position.replicationId()).append('~').append(position.offset());
    }
}
