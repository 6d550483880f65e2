package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SearchCommands;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks the source about commands that sync does not know: for the default name of a renamed command, and for the keys of a command
 * of a module or a later release. Confined to one thread.
 */
final class ForeignCommands {
    /* If the positions of a command's keys are fixed, the source is asked once for each name, else once for each command. No server
     * says what the command does to its keys, so they are in doubt and are copied one by one. */

    /** The reply to COMMAND INFO. {@code called} is the default name, which a server reports even for a renamed command. */
    private record Facts(String called, Places places) {}

    /** As the server counts: from 1, and a last one below 0 from the end. */
    private record Places(int first, int last, int step, boolean depend) {}

    private static final Places NONE = new Places(0, 0, 0, false);

    private final SourceReader source;
    private final Consumer<String> leftOut;
    private final Map<String, Facts> known = new HashMap<>();
    private final IdentityHashMap<CommandWords, Reply> keysAhead = new IdentityHashMap<>();

    /** @param leftOut receives a warning for each command that is not copied */
    ForeignCommands(SourceReader source, Consumer<String> leftOut) {
        this.source = source;
        this.leftOut = leftOut;
    }

    /** The same unit with the default name of each command. */
    Unit underDefaultNames(Unit unit) throws RetryLaterException, InterruptedException {
        Unit named = unit;
        for (int i = 0; i < unit.count(); i++) {
            CommandWords words = unit.command(i);
            if (ReplicatedCommand.of(words) == null && SearchCommands.called(words) == null) {
                String called = factsOf(words.name()).called();
                named = called.equals(words.name()) ? named : named.with(i, words.with(0, ascii(called)));
            }
        }
        return named;
    }

    /** Asks in one round trip for what {@link #keys} would ask about each command of these units. */
    void askAhead(List<Unit> units) throws RetryLaterException, InterruptedException {
        keysAhead.clear();
        List<CommandWords> commands = new ArrayList<>();
        for (Unit unit : known.isEmpty() ? List.<Unit>of() : units) {
            for (int i = 0; i < unit.count(); i++) {
                CommandWords words = unit.command(i);
                Facts facts = ReplicatedCommand.of(words) == null ? known.get(words.name()) : null;
                if (facts != null && facts.places().depend()) {
                    commands.add(words);
                }
            }
        }
        List<Reply> replies =
                source.askAll(commands.stream().map(ForeignCommands::getKeys).toList());
        for (int i = 0; i < commands.size(); i++) {
            keysAhead.put(commands.get(i), replies.get(i));
        }
    }

    private static CommandWords getKeys(CommandWords words) {
        return words.prefixedWith("COMMAND", "GETKEYS");
    }

    /** The keys of a command; empty if it is known to change none; null if the source cannot name any. */
    @Nullable
    List<byte[]> keys(CommandWords words) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command != null) {
            return Arrays.stream(command.keys().of(words))
                    .mapToObj(words::bytes)
                    .toList();
        }
        String called = SearchCommands.called(words);
        if (called != null) {
            leftOut.accept(SearchCommands.leftOut(called));
            return List.of();
        }
        Places places = factsOf(words.name()).places();
        if (places.depend()) {
            return keysOfOne(words);
        }
        if (places.first() == 0) {
            return null;
        }
        List<byte[]> keys = new ArrayList<>();
        int last = places.last() < 0 ? words.count() + places.last() : places.last();
        for (int i = places.first(); i <= Math.min(last, words.count() - 1); i += Math.max(1, places.step())) {
            keys.add(words.bytes(i));
        }
        return keys;
    }

    private Facts factsOf(String name) throws RetryLaterException, InterruptedException {
        Facts facts = known.get(name);
        if (facts == null) {
            facts = ask(name);
            known.put(name, facts);
        }
        return facts;
    }

    private Facts ask(String name) throws RetryLaterException, InterruptedException {
        List<Reply> replies =
                source.ask(CommandWords.of("COMMAND", "INFO", name)).elements();
        List<Reply> facts = replies.isEmpty() ? List.of() : replies.get(0).elements();
        if (facts.size() < 6) {
            return new Facts(name, NONE);
        }
        String called = facts.get(0).string();
        boolean depend = facts.get(2).elements().stream().anyMatch(flag -> "movablekeys".equals(flag.string()));
        return new Facts(
                called == null ? name : called.toUpperCase(Locale.ROOT),
                new Places(number(facts.get(3)), number(facts.get(4)), number(facts.get(5)), depend));
    }

    private static int number(Reply reply) {
        return (int) reply.number(0);
    }

    private @Nullable List<byte[]> keysOfOne(CommandWords words) throws RetryLaterException, InterruptedException {
        Reply ahead = keysAhead.get(words);
        List<byte[]> keys = (ahead != null ? ahead : source.ask(getKeys(words))).bulks();
        return keys.isEmpty() ? null : keys;
    }
}
