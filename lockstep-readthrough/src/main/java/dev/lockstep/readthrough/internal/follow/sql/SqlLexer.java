package dev.lockstep.readthrough.internal.follow.sql;

import dev.lockstep.readthrough.internal.follow.sql.Token.Category;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;

/** Splits a statement into tokens, and nests those in brackets. Refuses text whose meaning depends on the session's settings. */
final class SqlLexer {

    /** Bounds the recursion of the lexer and the scanner. */
    static final int MAX_DEPTH = 64;

    private static final int MAX_NUMBER_LENGTH = 100;

    private final String sql;
    private final boolean isMysql;
    private int position;
    private int parameterCount;

    private SqlLexer(String sql, boolean isMysql) {
        this.sql = sql;
        this.isMysql = isMysql;
    }

    static List<Token> tokenize(String sql, boolean isMysql) throws UnsupportedSqlException {
        return new SqlLexer(sql, isMysql).readGroup("", 0);
    }

    /** @param closing the bracket that ends the group; empty for the end of the text */
    private List<Token> readGroup(String closing, int depth) throws UnsupportedSqlException {
        if (depth > MAX_DEPTH) {
            throw new UnsupportedSqlException("has more than " + MAX_DEPTH + " levels of parentheses");
        }
        List<Token> tokens = new ArrayList<>();
        while (true) {
            skipSpaceAndComments();
            Token token = position == sql.length() ? Token.END : readToken(Token.at(tokens, tokens.size() - 1));
            if (token.is("(") || token.is("[")) {
                tokens.add(
                        new Token(Category.GROUP, token.text(), null, readGroup(token.is("(") ? ")" : "]", depth + 1)));
            } else if (token.equals(Token.END) || token.is(")") || token.is("]")) {
                if (!token.is(closing)) {
                    throw new UnsupportedSqlException("has unbalanced parentheses");
                }
                return tokens;
            } else {
                tokens.add(token);
            }
        }
    }

    private void skipSpaceAndComments() throws UnsupportedSqlException {
        while (position < sql.length()) {
            if (peek(0) <= ' ') {
                position++;
            } else if ((sql.startsWith("--", position) && (!isMysql || peek(2) <= ' '))
                    || (isMysql && peek(0) == '#')) {
                while (position < sql.length() && peek(0) != '\n' && (isMysql || peek(0) != '\r')) {
                    position++;
                }
            } else if (sql.startsWith("/*", position)) {
                skipBlockComment();
            } else {
                return;
            }
        }
    }

    private void skipBlockComment() throws UnsupportedSqlException {
        if (isMysql && (peek(2) == '!' || sql.startsWith("M!", position + 2))) {
            throw new UnsupportedSqlException("has an executable comment");
        }
        int end = sql.indexOf("*/", position + 2);
        // PostgreSQL nests comments, and MySQL does not.
        if (end < 0 || sql.lastIndexOf("/*", end) != position) {
            throw new UnsupportedSqlException("has a nested or unclosed comment");
        }
        position = end + 2;
    }

    private Token readToken(Token previous) throws UnsupportedSqlException {
        char first = peek(0);
        if (first == '\'' || (isMysql && first == '"')) {
            boolean hasEscapes = isMysql || previous.is("e"); // PostgreSQL's E'text'
            String text = readQuoted(hasEscapes);
            // Whether a backslash escapes, and whether MySQL's "text" is a string, depends on the session.
            return first == '"' || text.contains("\\")
                    ? Token.of(Category.OPAQUE, null)
                    : Token.of(Category.VALUE, text);
        }
        if (first == (isMysql ? '`' : '"')) {
            return Token.of(Category.NAME, readQuoted(/* hasEscapes= */ false));
        }
        // A JDBC escape, a variable of MySQL, or a dollar quote of PostgreSQL.
        if (first == '{' || first == (isMysql ? '@' : '$')) {
            throw new UnsupportedSqlException("contains the unsupported character " + first);
        }
        if (isWordPart(first)) {
            return readWordOrNumber(previous);
        }
        position++;
        if (first != '?') {
            return Token.symbol(String.valueOf(first));
        }
        if (peek(0) == '?') { // how the driver escapes an operator of PostgreSQL
            position++;
            return Token.symbol("??");
        }
        return Token.of(Category.VALUE, new Query.Parameter(++parameterCount));
    }

    /** @param hasEscapes whether a backslash may escape the quote */
    private String readQuoted(boolean hasEscapes) throws UnsupportedSqlException {
        char quote = sql.charAt(position++);
        StringBuilder text = new StringBuilder();
        boolean isEscaped = false;
        while (position < sql.length()) {
            char next = sql.charAt(position++);
            if (next == quote) {
                if (isEscaped) {
                    throw new UnsupportedSqlException("has a backslash before a quote");
                }
                if (peek(0) != quote) {
                    return text.toString();
                }
                position++; // a doubled quote stands for one
            }
            isEscaped = hasEscapes && next == '\\' && !isEscaped;
            text.append(next);
        }
        throw new UnsupportedSqlException("has an unclosed quote");
    }

    private Token readWordOrNumber(Token previous) throws UnsupportedSqlException {
        int start = position;
        if (isDigit(peek(0))) {
            while (isDigit(peek(0)) || peek(0) == '.') {
                position++;
            }
            String number = sql.substring(start, position);
            // In 1from and 1e1from, a database may see a keyword.
            if (isWordPart(peek(0)) || number.indexOf('.') != number.lastIndexOf('.')) {
                throw new UnsupportedSqlException("has a word that begins with a digit");
            }
            return number.length() > MAX_NUMBER_LENGTH
                    ? Token.of(Category.OPAQUE, null)
                    : Token.of(Category.VALUE, new BigDecimal(number));
        }
        while (isWordPart(peek(0))) {
            position++;
        }
        String word = sql.substring(start, position);
        String folded = foldAscii(word);
        // MySQL's aliases may be case-sensitive.
        String name = isMysql ? word : folded;
        return previous.is(".") ? Token.of(Category.NAME, name) : new Token(Category.WORD, folded, name, List.of());
    }

    private static String foldAscii(String word) {
        char[] letters = word.toCharArray();
        for (int i = 0; i < letters.length; i++) {
            if (letters[i] < 0x80) {
                letters[i] = Character.toLowerCase(letters[i]);
            }
        }
        return new String(letters);
    }

    private static boolean isDigit(char c) {
        return c >= '0' && c <= '9';
    }

    private static boolean isWordPart(char c) {
        return c >= 0x80 || c == '_' || c == '$' || Character.isLetterOrDigit(c);
    }

    private char peek(int offset) {
        return position + offset < sql.length() ? sql.charAt(position + offset) : '\0';
    }
}
