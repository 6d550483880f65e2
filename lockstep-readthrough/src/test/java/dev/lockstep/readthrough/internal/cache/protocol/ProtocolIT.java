package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.E;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.N;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.O;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.P;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.R;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.S;
import static dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant.U;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Explores the protocol completely for a few readers and writers. It holds, and each known mistake breaks it: the shortest ways are
 * in {@code target/exploration.txt}.
 */
@Tag("long")
class ProtocolIT {

    private static final int MOST_STATES = 2_500_000;
    private static final List<String> REPORT = new ArrayList<>();

    static Stream<Arguments> scopes() {
        return Stream.of(
                Arguments.of("a failover that loses writes, a crash", Scope.of(2, 2, 1, 2)),
                Arguments.of("two failovers", Scope.of(1, 2, 2, 2)),
                Arguments.of("Redis is away", Scope.of(2, 2, 1, 2, Trouble.AWAY)),
                Arguments.of(
                        "others write, commands are slow, Redis is away",
                        Scope.of(1, 2, 1, 2, Trouble.OTHERS_WRITE, Trouble.SLOW_COMMANDS, Trouble.AWAY)),
                Arguments.of("values are refreshed", Scope.of(2, 2, 1, 2, Trouble.REFRESHES)),
                Arguments.of(
                        "values are refreshed, Redis is away, a partition",
                        Scope.of(1, 1, 1, 2, Trouble.REFRESHES, Trouble.AWAY, Trouble.PARTITION)),
                Arguments.of(
                        "values are refreshed, and the cache is cleared",
                        Scope.of(1, 2, 1, 0, Trouble.REFRESHES, Trouble.CLEARING)),
                Arguments.of("a near cache", Scope.of(1, 2, 1, 1, Trouble.NEAR)),
                Arguments.of("a near cache, and a partition", Scope.of(1, 1, 1, 2, Trouble.NEAR, Trouble.PARTITION)),
                Arguments.of("a near cache that is cleared", Scope.of(1, 1, 1, 0, Trouble.NEAR, Trouble.CLEARING)),
                Arguments.of("a planned switchover", Scope.of(1, 2, 2, 2, Trouble.SWITCHOVER)),
                Arguments.of("two keys", Scope.of(1, 2, 1, 2, Trouble.TWO_KEYS)),
                Arguments.of("a partition", Scope.of(2, 2, 1, 1, Trouble.PARTITION)),
                Arguments.of("a partition, and Redis is away", Scope.of(1, 1, 1, 3, Trouble.PARTITION, Trouble.AWAY)),
                Arguments.of("a partition, and both histories are named", Scope.of(1, 2, 1, 2, Trouble.PARTITION)),
                Arguments.of("a cache is cleared", Scope.of(1, 2, 1, 1, Trouble.CLEARING)),
                Arguments.of("a cache is cleared, with two readers", Scope.of(2, 1, 0, 0, Trouble.CLEARING)),
                Arguments.of(
                        "a cache is cleared whose name is remembered",
                        Scope.of(1, 1, 1, 1, Trouble.CLEARING, Trouble.REMEMBERED_NAMES)),
                Arguments.of(
                        "a cache is cleared whose name is remembered, with two writers",
                        Scope.of(1, 2, 0, 0, Trouble.CLEARING, Trouble.REMEMBERED_NAMES)),
                Arguments.of("a slot moves there and back", Scope.of(1, 1, 1, 3, Trouble.MOVES)),
                Arguments.of("stale reads", Scope.of(1, 2, 1, 1, Trouble.OUTAGE)),
                Arguments.of(
                        "stale reads, Redis is away, a partition",
                        Scope.of(1, 1, 1, 2, Trouble.OUTAGE, Trouble.AWAY, Trouble.PARTITION)),
                Arguments.of("stale reads of a followed cache", Scope.of(1, 1, 0, 0, Trouble.OUTAGE, Trouble.CLEARING)),
                Arguments.of(
                        "stale reads of a followed cache, a failover",
                        Scope.of(0, 2, 1, 1, Trouble.OUTAGE, Trouble.CLEARING)));
    }

    @Tag("full")
    @ParameterizedTest(name = "{0}")
    @MethodSource("scopes")
    void holds(String name, Scope scope) {
        Exploration<?> exploration = explore(name, modelOf(scope));
        assertThat(exploration.broken()).as(() -> traces(exploration)).isEmpty();
        assertThat(exploration.isUseful())
                .as("shows the newest commit after all")
                .isTrue();
    }

    @ParameterizedTest
    @EnumSource(Mistake.class)
    void findsEachMistake(Mistake mistake) {
        Scope scope = switch (mistake) {
            case READS_GATE_BEFORE_LOCK, DOES_NOT_WAIT -> Scope.of(1, 1, 1, 2, Trouble.PARTITION);
            case KEEPS_NUMBER_IN_FAILOVER -> Scope.of(1, 1, 1, 2);
            case ASKS_FOR_KEY_ONLY, LOOKS_FOR_NAME_LAST -> Scope.of(1, 1, 0, 0, Trouble.CLEARING);
            case DOES_NOT_WAIT_FOR_NAMES -> Scope.of(1, 1, 0, 0, Trouble.CLEARING, Trouble.REMEMBERED_NAMES);
            case NAME_WITHOUT_NUMBER -> Scope.of(1, 1, 1, 1, Trouble.CLEARING);
            case REFRESHES_WITHOUT_MARK, LOADS_BEFORE_MARK -> Scope.of(2, 1, 0, 0, Trouble.REFRESHES);
            case DOES_NOT_WAIT_FOR_NEAR -> Scope.of(1, 1, 0, 0, Trouble.NEAR);
            case KEEPS_NEAR_OF_ANY_HISTORY -> Scope.of(1, 1, 1, 1, Trouble.NEAR);
            case NUMBER_BY_SHARD, FOLLOWS_ASK -> Scope.of(1, 1, 1, 3, Trouble.MOVES);
            case STALE_OF_ANY_HISTORY -> Scope.of(1, 1, 1, 0, Trouble.OUTAGE);
            case STALE_WITHOUT_NAME, STALE_BY_ANY_RETIRED_NAME, EXTENDS_PROOF_IN_OUTAGE ->
                Scope.of(0, 1, 0, 0, Trouble.OUTAGE, Trouble.CLEARING);
            default -> Scope.of(1, 1, 0, 0);
        };
        Set<Invariant> expected = switch (mistake) {
            case READS_GATE_BEFORE_LOCK -> EnumSet.of(S, P, R, E);
            case DOES_NOT_WAIT -> EnumSet.of(S, P, R);
            case FILLS_OWN_CHANGES -> EnumSet.of(U);
            case DOES_NOT_WAIT_FOR_NEAR, KEEPS_NEAR_OF_ANY_HISTORY -> EnumSet.of(N);
            case STALE_OF_ANY_HISTORY, STALE_WITHOUT_NAME, STALE_BY_ANY_RETIRED_NAME -> EnumSet.of(O);
            case EXTENDS_PROOF_IN_OUTAGE -> EnumSet.of(S, R, E, O);
            default -> EnumSet.of(S, R, E);
        };
        String name = mistake.name().toLowerCase(Locale.ROOT).replace('_', ' ');
        assertThat(explore(name, modelOf(scope.with(mistake))).broken()).containsExactlyElementsOf(expected);
    }

    /** The one known way to something old: why a slot needs a new number after a move that was given up. */
    @Test
    void findsWhatMovesThatAreGivenUpDo() {
        Scope scope = Scope.of(1, 1, 1, 0, Trouble.MOVES, Trouble.MOVES_GIVEN_UP);
        assertThat(explore("moves are given up", new Model(scope)).broken()).containsExactly(S, R, E);
    }

    @Test
    void findsWhatIsWrongWithUsualWays() {
        assertThat(explore("evict after commit", Usual.EVICT_AFTER_COMMIT).broken())
                .containsExactly(S, R, E);
        assertThat(explore("delayed double delete", Usual.DELAYED_DOUBLE_DELETE).broken())
                .containsExactly(S, R, E);
    }

    private static Exploration.Model<?> modelOf(Scope scope) {
        return scope.has(Trouble.OUTAGE) ? new Outages(scope) : new Model(scope);
    }

    private static <W> Exploration<W> explore(String name, Exploration.Model<W> model) {
        Exploration<W> exploration = new Exploration<>(model, MOST_STATES);
        REPORT.add(String.format(
                "%s: %,d states, %s%n%s",
                name,
                exploration.size(),
                exploration.broken().isEmpty() ? "all invariants hold" : "broken: " + exploration.broken(),
                traces(exploration)));
        return exploration;
    }

    private static String traces(Exploration<?> exploration) {
        StringBuilder text = new StringBuilder();
        for (Invariant invariant : exploration.broken()) {
            text.append("  ").append(invariant).append(" breaks:\n");
            text.append(exploration.trace(invariant).indent(4));
        }
        return text.toString();
    }

    @AfterAll
    static void report() throws IOException {
        Files.writeString(
                Files.createDirectories(Path.of("target")).resolve("exploration.txt"), String.join("\n", REPORT));
    }
}
