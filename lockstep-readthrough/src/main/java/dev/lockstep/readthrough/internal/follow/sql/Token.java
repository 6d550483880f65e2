package dev.lockstep.readthrough.internal.follow.sql;

import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A lexical unit of SQL.
 *
 * @param text a word in lower case, a symbol, or the opening bracket of a group; else empty
 * @param value a name as the database resolves it, or the value of a literal or placeholder
 * @param inner the tokens of a group
 */
record Token(Category category, String text, @Nullable Object value, List<Token> inner) {

    enum Category {
        /** A keyword, or an unquoted name. */
        WORD,
        /** A name that cannot be a keyword. */
        NAME,
        /** A literal or a placeholder. */
        VALUE,
        /** A literal whose value is unknown, or MySQL's {@code "text"}, which is a name or a string depending on sql_mode. */
        OPAQUE,
        SYMBOL,
        GROUP
    }

    static final Token END = symbol("");

    static Token symbol(String text) {
        return new Token(Category.SYMBOL, text, null, List.of());
    }

    static Token of(Category category, @Nullable Object value) {
        return new Token(category, "", value, List.of());
    }

    /** The token at this index, or {@link #END}. */
    static Token at(List<Token> tokens, int index) {
        return index >= 0 && index < tokens.size() ? tokens.get(index) : END;
    }

    boolean is(String keywordOrSymbol) {
        return text.equals(keywordOrSymbol);
    }

    boolean isAny(Set<String> keywordsOrSymbols) {
        return keywordsOrSymbols.contains(text);
    }

    boolean isName() {
        return category == Category.WORD || category == Category.NAME;
    }

    String name() {
        return String.valueOf(value);
    }

    String lowerCaseName() {
        return name().toLowerCase(Locale.ROOT);
    }
}
