package dev.lockstep.readthrough.internal.follow.rule;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * How a cache key is made of columns: as a text, such as {@code 'sku:' + sku}, or as a tuple, such as {@code shop_id, sku}.
 *
 * @param literals the text before each variable, and after the last
 */
public record KeyFormat(List<SqlIdentifier> variables, List<String> literals, boolean isTuple) {

    private static final int MAX_SPLITS = 32;

    /** A tuple is printed as Spring prints several arguments, so that a follower can delete such entries by name. */
    static KeyFormat tuple(List<SqlIdentifier> variables) {
        List<String> literals = new ArrayList<>(List.of("SimpleKey ["));
        literals.addAll(Collections.nCopies(variables.size() - 1, ", "));
        literals.add("]");
        return new KeyFormat(variables, literals, true);
    }

    boolean isBareColumn() {
        return variables.size() == 1
                && literals.get(0).isEmpty()
                && literals.get(1).isEmpty();
    }

    /** The name of a namespace omits the colons at the end of its prefix. */
    KeyFormat withoutTrailingColons() {
        List<String> stripped = new ArrayList<>(literals);
        stripped.set(variables.size(), stripTrailing(literals.get(variables.size()), ':'));
        return new KeyFormat(variables, stripped, isTuple);
    }

    static String stripTrailing(String text, char padding) {
        int end = text.length();
        while (end > 0 && text.charAt(end - 1) == padding) {
            end--;
        }
        return text.substring(0, end);
    }

    String format(List<String> values) {
        StringBuilder text = new StringBuilder(literals.get(0));
        for (int i = 0; i < values.size(); i++) {
            text.append(values.get(i)).append(literals.get(i + 1));
        }
        return text.toString();
    }

    /** Returns each list of values that formats to this text. There are several if a value contains a literal; null if there are too many. */
    @Nullable
    List<List<String>> split(String text) {
        List<List<String>> splits = new ArrayList<>();
        int last = variables.size();
        int start = literals.get(0).length();
        int end = text.length() - literals.get(last).length();
        if (last == 0) {
            return text.equals(literals.get(0)) ? List.of(List.of()) : splits;
        }
        if (start > end || !text.startsWith(literals.get(0)) || !text.endsWith(literals.get(last))) {
            return splits;
        }
        splits.add(List.of(text.substring(start, end)));
        // The last value of each split is the rest of the text. Cut that at each occurrence of the next literal.
        for (String separator : literals.subList(1, last)) {
            List<List<String>> longer = new ArrayList<>();
            for (List<String> values : splits) {
                String rest = values.getLast();
                for (int at = 0; at <= rest.length(); at++) {
                    if (rest.startsWith(separator, at)) {
                        if (longer.size() == MAX_SPLITS) {
                            return null;
                        }
                        List<String> next = new ArrayList<>(values.subList(0, values.size() - 1));
                        Collections.addAll(next, rest.substring(0, at), rest.substring(at + separator.length()));
                        longer.add(next);
                    }
                }
            }
            splits = longer;
        }
        return splits;
    }

    @Override
    public String toString() {
        StringJoiner text = new StringJoiner(isTuple ? ", " : " + ");
        for (int i = 0; i < literals.size(); i++) {
            if (!isTuple && !literals.get(i).isEmpty()) {
                text.add("'" + literals.get(i).replace("'", "''") + "'");
            }
            if (i < variables.size()) {
                text.add(variables.get(i).toString());
            }
        }
        return text.toString();
    }
}
