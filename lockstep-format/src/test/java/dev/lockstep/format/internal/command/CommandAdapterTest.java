package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.CommandText.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommandAdapterTest {

    private static final String SINCE_7_4 =
            "HPEXPIREAT|HPERSIST|HSETEX|SADDEX|SPEXPIREAT|SPERSIST|XCFGSET|XIDMPRECORD|XNACK"
                    + "|AR.*|PH.*|V.*|BLESS|LMOVEM|ZMOVE.*|BITCONVERT|BITROAROP";

    private final List<String> warnings = new ArrayList<>();

    private CommandAdapter target(String lacks, int format, Set<Loss> allowed) {
        Set<ReplicatedCommand> unknown = Arrays.stream(ReplicatedCommand.values())
                .filter(command -> command.commandName().matches(lacks))
                .collect(Collectors.toSet());
        return new CommandAdapter(
                new TargetCapabilities(true, 1, unknown),
                new RdbFormat(format),
                new AllowedLosses(allowed, warnings::add));
    }

    private static String decide(CommandAdapter target, String command) {
        CommandEffect effect = target.effectOf(words(command), 0, 1_000);
        if (effect instanceof CommandEffect.SingleSlot one) {
            return text(one.command());
        }
        if (effect instanceof CommandEffect.Split split) {
            return split.commands().stream().map(CommandAdapterTest::text).collect(Collectors.joining(" | "));
        }
        return effect instanceof CommandEffect.Refused refused
                ? refused.reason()
                : effect.getClass().getSimpleName();
    }

    private static String text(SlotCommand command) {
        return IntStream.range(0, command.args().argCount())
                .mapToObj(command.args()::text)
                .collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '>', textBlock = """
            HSETEX k FIELDS 1 PX v PX 7 FNX             > HSETEX k PXAT 1007 FIELDS 1 PX v
            HSETEX k NX FXX PXAT 7 FIELDS 1 f v         > HSETEX k PXAT 7 FIELDS 1 f v
            HPEXPIREAT k 7 FIELDS 2 f GT GT             > HPEXPIREAT k 7 GT FIELDS 2 f GT
            SADDEX k MEMBERS 1 m MNX PXAT 7             > SADDEX k PXAT 7 MEMBERS 1 m
            SPEXPIREAT k 7 MEMBERS 1 m                  > SPEXPIREAT k 7 MEMBERS 1 m
            XADD k IDMP p i MAXLEN = 5 1-1 f v          > XADD k MAXLEN = 5 1-1 f v | XIDMPRECORD k p i 1-1
            XADD k IDMPAUTO p 1-1 f v                   > Unknown
            XADD k 1-1 IDMP v                           > XADD k 1-1 IDMP v
            XNACK k g FAIL IDS 1 1-1                    > XNACK k g FAIL IDS 1 1-1
            BITCONVERT k                                > Unknown
            BITROAROP AND {k}d {k}a {k}b                > Unknown
            BLESS SET k NO-EVICT                        > BLESS SET k NO-EVICT
            LMOVEM {k}a {k}b LEFT LEFT COUNT 2 OBO      > LMOVEM {k}a {k}b LEFT LEFT COUNT 2 OBO
            LMOVEM a b LEFT LEFT COUNT 2 OBO            > Unknown
            ZMOVEMEMBER a b MEMBERS 1 m                 > Unknown
            PHSET k p FIELDS 1 f v                      > PHSET k p FIELDS 1 f v
            """)
    void theNewestTargetLosesNothing(String command, String effect) {
        assertThat(decide(target("", 17, Set.of()), command)).isEqualTo(effect);
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '>', textBlock = """
            HSETEX k KEEPTTL FIELDS 1 f v               > HSET k f v
            HPERSIST k FIELDS 1 f                       > NoOp
            SADDEX k MXX KEEPTTL MEMBERS 2 m n          > SADD k m n
            SPERSIST k MEMBERS 1 m                      > NoOp
            BITCONVERT k                                > NoOp
            BITROAROP AND {k}d {k}a {k}b                > BITOP AND {k}d {k}a {k}b
            BITROAROP AND d a b                         > Computation
            ZMOVE {k}a {k}b BYSCORE 0 1                 > Unknown
            XADD k KEEPREF MAXLEN = 5 1-1 KEEPREF v     > XADD k MAXLEN = 5 1-1 KEEPREF v
            XCFGSET k IDMP-DURATION 5                   > NoOp
            XTRIM k MAXLEN = 5 KEEPREF                  > XTRIM k MAXLEN = 5
            XSETID k 1-1 ENTRIESADDED 1 MAXDELETEDID 0  > XSETID k 1-1
            XGROUP CREATE k g 0 ENTRIESREAD 1 MKSTREAM  > XGROUP CREATE k g 0 MKSTREAM
            XGROUP SETID k g 1-1 ENTRIESREAD 1          > XGROUP SETID k g 1-1
            FUNCTION RESTORE 0123456789 REPLACE         > NoOp
            """)
    void redis62GetsOlderWordsWhereNothingIsLost(String command, String effect) {
        assertThat(decide(target(SINCE_7_4, 9, Set.of()), command)).isEqualTo(effect);
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '>', textBlock = """
            HSETEX k PXAT 7 FIELDS 1 f v  > a hash   > field-expiry     > HSET k f v
            HPEXPIREAT k 7 FIELDS 1 f     > a hash   > field-expiry     > NoOp
            SADDEX k PXAT 7 MEMBERS 1 m   > a set    > member-expiry    > SADD k m
            SPEXPIREAT k 7 MEMBERS 1 m    > a set    > member-expiry    > NoOp
            XADD k IDMP p i 1-1 f v       > a stream > duplicate-ids    > XADD k 1-1 f v
            XADD k IDMPAUTO p 1-1 f v     > a stream > duplicate-ids    > XADD k 1-1 f v
            XIDMPRECORD k p i 1-1         > a stream > duplicate-ids    > NoOp
            XNACK k g FAIL IDS 1 1-1      > a stream > released-entries > Unknown
            """)
    void aLossNeedsItsWordAndIsToldOnce(String command, String type, String word, String effect) {
        EnumSet<Loss> its = EnumSet.of(Loss.named(word));
        assertThat(decide(target(SINCE_7_4, 10, EnumSet.complementOf(its)), command))
                .contains("key 'k'", type, "--lose " + word, "--exclude");
        assertThat(warnings).isEmpty();

        CommandAdapter allowing = target(SINCE_7_4, 10, its);
        assertThat(List.of(decide(allowing, command), decide(allowing, command)))
                .containsOnly(effect);
        assertThat(warnings).singleElement().asString().contains("--lose " + word);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '>', textBlock = """
            ARRING k 5 a            > an array
            PHSET k p FIELDS 1 f v  > a path hash
            PHPATHDEL k p           > a path hash
            VADD k VALUES 1 2 e     > a vector set
            """)
    void aTypeThatTheTargetLacksCanOnlyBeExcluded(String command, String type) {
        assertThat(decide(target(SINCE_7_4, 10, EnumSet.allOf(Loss.class)), command))
                .contains("key 'k'", type, "--exclude")
                .doesNotContain("--lose");
    }

    @Test
    void aBlessingIsLeftOutWithAWarning() {
        assertThat(decide(target(SINCE_7_4, 10, Set.of()), "BLESS SET k NO-EVICT"))
                .isEqualTo("NoOp");
        assertThat(warnings).singleElement().asString().contains("BLESS", "evict");
    }

    @Test
    void soIsTheBlessingOfAPayload() {
        byte[] blessed = {(byte) 241, 0, 1, 'v', 17, 0, 0, 0, 0, 0, 0, 0, 0, 0};
        assertThat(target(SINCE_7_4, 10, Set.of()).convertPayload(blessed)).startsWith(0, 1, 'v');
        assertThat(warnings).singleElement().asString().contains("BLESS", "evict");
    }

    @Test
    void aListThatIsTooShortIsRefused() {
        assertThat(decide(target(SINCE_7_4, 10, Set.of()), "SADDEX k MEMBERS 2 m"))
                .startsWith("SADDEX has unexpected arguments (argc=5)");
    }

    @Test
    void theCopiedSideOfAMoveOfSeveralElementsIsReadAgain() {
        KeySelection selection = KeySelection.parse("databases=all exclude=x*");
        assertThat(List.of("ZMOVE a x BYSCORE 0 1", "LMOVEM x a LEFT LEFT", "ZMOVE a b BYSCORE 0 1"))
                .extracting(
                        command -> CommandFilter.filter(words(command), 0, selection) instanceof CommandFilter.Recopy)
                .containsExactly(true, true, false);
    }
}
