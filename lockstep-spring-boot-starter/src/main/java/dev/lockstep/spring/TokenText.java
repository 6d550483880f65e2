package dev.lockstep.spring;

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

/** The text of a token for several deployments, in which {@link SessionToken#parse} finds exactly the positions of the main one. */
final class TokenText {
    /* Released pods read 1~label~history~offset~..., and the last entry of a label counts. On a cluster they report an unknown label
     * as a rollback. So all that is not meant for them comes first, under a label of the main part, whose own entry then hides it.
     *
     * An entry whose history begins with TAG describes the positions after it. The history goes on with 16 digits for the servers,
     * and 16 for the slots of a shard whose label is hidden. The offset numbers the part.
     *
     * Without a main part nothing can be hidden. The text then begins with 2, and released pods ignore it. */

    /** Browsers keep cookies of up to 4 KB, name and attributes included. */
    static final int LONGEST = 3800;

    private static final String TAG = "0".repeat(8);
    private static final String NO_SLOTS = "0".repeat(16);
    private static final Pattern OF_SLOTS = Pattern.compile(TokenPart.SLOTS + "[0-9a-f]{16}");

    private TokenText() {}

    /** @throws IllegalArgumentException if it is no token, with what was expected */
    static List<TokenPart> read(String text) {
        SessionToken.parse(text.startsWith("2~") ? "1" + text.substring(1) : text); // checks each entry
        String[] fields = text.strip().split("~", -1);
        Map<Long, TokenPart> parts = new LinkedHashMap<>();
        long number = -1;
        String slots = NO_SLOTS;
        for (int i = 1; i < fields.length; i += 3) {
            String history = fields[i + 1];
            long offset = Long.parseLong(fields[i + 2]);
            if (history.startsWith(TAG)) {
                number = offset;
                slots = history.substring(24);
                parts.putIfAbsent(number, new TokenPart(history.substring(TAG.length(), 24), new LinkedHashMap<>()));
            } else {
                String label = slots.equals(NO_SLOTS)
                        ? URLDecoder.decode(fields[i], StandardCharsets.UTF_8)
                        : TokenPart.SLOTS + slots;
                parts.computeIfAbsent(number, any -> new TokenPart(TokenPart.UNNAMED, new LinkedHashMap<>()))
                        .positions()
                        .put(label, new Position(history, offset));
            }
        }
        return List.copyOf(parts.values());
    }

    static Map<String, Position> positions(SessionToken token) {
        List<TokenPart> parts = read(token.toString());
        return parts.isEmpty() ? Map.of() : parts.get(0).positions();
    }

    static SessionToken token(Map<String, Position> positions) {
        StringBuilder text = new StringBuilder("1");
        positions.forEach((label, position) -> append(text, label, position));
        return SessionToken.parse(text.toString());
    }

    /**
     * A text of at most {@link #LONGEST} characters. The largest parts lose their positions until it fits, the main one
     * last.
     *
     * @param main the part for released pods, which has positions; null if there is none
     * @param shortened runs if a part loses its positions
     */
    static String write(List<TokenPart> others, @Nullable TokenPart main, Runnable shortened) {
        String text = whole(others, main);
        if (text.length() <= LONGEST) {
            return text;
        }
        shortened.run();
        List<TokenPart> parts = new ArrayList<>(others);
        parts.sort(Comparator.comparingInt(part -> -part.positions().size()));
        for (int i = 0; i < parts.size() && text.length() > LONGEST; i++) {
            parts.set(i, TokenPart.untold(parts.get(i).servers()));
            text = whole(parts, main);
        }
        if (text.length() <= LONGEST) {
            return text;
        }
        if (main == null) {
            return whole(List.of(TokenPart.untold(TokenPart.ALL)), null);
        }
        List<TokenPart> all = new ArrayList<>(others);
        all.add(TokenPart.untold(main.servers()));
        return write(all, null, shortened);
    }

    private static String whole(List<TokenPart> others, @Nullable TokenPart main) {
        StringBuilder text = new StringBuilder(main == null ? "2" : "1");
        String hidden = main == null ? "" : main.positions().keySet().iterator().next();
        int number = 0;
        for (TokenPart part : others) {
            if (part.isUntold()) {
                append(text, hidden, tag(part, "", number));
            }
            for (Map.Entry<String, Position> shard : part.positions().entrySet()) {
                append(text, hidden, tag(part, shard.getKey(), number));
                append(text, hidden, shard.getValue());
            }
            number++;
        }
        if (main != null) {
            append(text, hidden, tag(main, "", number));
            main.positions().forEach((label, position) -> append(text, label, position));
        }
        return text.toString();
    }

    private static Position tag(TokenPart part, String label, int number) {
        String slots = OF_SLOTS.matcher(label).matches() ? label.substring(TokenPart.SLOTS.length()) : NO_SLOTS;
        return new Position(TAG + part.servers() + slots, number);
    }

    private static void append(StringBuilder text, String label, Position position) {
        text.append('~').append(URLEncoder.encode(label, StandardCharsets.UTF_8));
        text.append('~').append(position.history()).append('~').append(position.offset());
    }
}
