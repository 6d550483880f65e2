package dev.lockstep.readthrough;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A type of key column, with sample values.
 *
 * @param literal turns a spelling into SQL
 * @param exact groups of spellings. A change in one group must leave the keys of the others cached
 * @param inexact further spellings, of which only freshness is promised
 */
record KeyColumnType(String sql, String literal, List<List<String>> exact, List<String> inexact) {
    private static final List<List<String>> NUMBERS = groups("17|017|+17", "0|-0", "100", "-5");
    private static final List<List<String>> DECIMALS = groups("17|17.0|017", "0|0.00", "100", "-5");
    private static final List<List<String>> UUIDS = groups(
            "6ccd780c-baba-1026-9564-5b8c656024db|6CCD780C-BABA-1026-9564-5B8C656024DB",
            "f47ac10b-58cc-4372-a567-0e02b2c30000|f47ac10b58cc4372a5670e02b2c30000",
            "018f6b1c-7a2e-7c3d-8e4f-5a6b7c8d2020");
    private static final List<List<String>> WORDS =
            groups("ann|Ann|ANN|ann ", "sys.Skin|SYS.SKIN", "b, {c}|B, {C}", "strasse");
    private static final List<String> LATIN_1 = List.of("Änn", "ánn", "straße", "an\u00adn");
    private static final List<String> UNICODE =
            List.of("Änn", "straße", "ａｎｎ", "an\u200bn", "a\u0301nn", "an\u0001n", "茶", "😀", "😎");

    private static List<List<String>> groups(String... spellings) {
        return Stream.of(spellings)
                .map(group -> List.of(group.split("\\|", -1)))
                .toList();
    }

    private static KeyColumnType of(String sql, List<List<String>> exact) {
        return new KeyColumnType(sql, "'%s'", exact, List.of());
    }

    private static KeyColumnType text(String sql, List<String> inexact) {
        return new KeyColumnType(sql, "'%s'", WORDS, inexact);
    }

    /** The types of the database under test. */
    static List<KeyColumnType> all() {
        List<KeyColumnType> types = new ArrayList<>(List.of(
                of("int", NUMBERS),
                of("bigint", NUMBERS),
                of("numeric(19)", DECIMALS),
                of("numeric(12, 2)", DECIMALS),
                text("varchar(20)", UNICODE),
                text("char(20)", UNICODE),
                text("text", UNICODE),
                of("date", groups("2030-01-02|2030-1-2|2031-03-04"))));
        if (TestDatabase.program().isEmpty()) {
            types.add(of("uuid", UUIDS));
            return types;
        }
        Collections.addAll(
                types,
                text("varchar(20) collate utf8mb4_bin", UNICODE),
                text("varchar(20) collate utf8mb4_general_ci", UNICODE),
                text("varchar(20) collate utf8mb4_unicode_ci", UNICODE),
                text("varchar(20) character set latin1", LATIN_1),
                text("varchar(20) character set gbk", List.of("茶", "ａｎｎ")),
                of("varchar(20) collate utf8mb4_roman_ci", groups("julius|ivlivs|ann")),
                new KeyColumnType("binary(16)", "unhex(replace('%s', '-', ''))", UUIDS, List.of()),
                TestDatabase.program().contains("mariadb")
                        ? of("uuid", UUIDS)
                        : new KeyColumnType("binary(16)", "uuid_to_bin('%s', 1)", UUIDS, List.of()));
        return types;
    }

    /** The types to which a migration can change this one. */
    List<KeyColumnType> compatible() {
        return all().stream()
                .filter(other ->
                        other.literal.equals(literal) && other.exact.equals(exact) && other.inexact.equals(inexact))
                .toList();
    }

    /** The index of a spelling's group; negative if it is inexact. */
    int groupOf(String spelling) {
        return IntStream.range(0, exact.size())
                .filter(group -> exact.get(group).contains(spelling))
                .findFirst()
                .orElse(-1);
    }
}
