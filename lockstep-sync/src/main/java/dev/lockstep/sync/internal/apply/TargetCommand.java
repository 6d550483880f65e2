package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ExpectedReply;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A command for one database of the target, with the reply that an equal target gives. */
public record TargetCommand(int database, CommandWords words, ExpectedReply expected) {

    /**
     * A reply that shows that the target differs.
     *
     * @param why as text for the user
     * @param lacksField whether a field of a hash is missing, which the source may have lacked too
     */
    public record Mismatch(String why, boolean lacksField) {
        public Mismatch(String why) {
            this(why, false);
        }
    }

    public int bytes() {
        return words.bytes();
    }

    /** For messages. A command of a module is taken to begin with its key. */
    public DatabaseKey firstKey() {
        ReplicatedCommand known = ReplicatedCommand.of(words);
        int[] places = known == null ? new int[0] : known.keys().ifAny(words);
        return DatabaseKey.of(database, words.bytes(places.length > 0 ? places[0] : Math.min(1, words.count() - 1)));
    }

    /** Null if an equal target may give this reply. */
    public @Nullable Mismatch mismatch(Reply reply) {
        if (reply instanceof Reply.Failure failure) {
            return new Mismatch(failure.text());
        }
        if (reply instanceof Reply.Count number) {
            return expected.allows(number.value()) ? null : new Mismatch("it changed nothing");
        }
        if (reply instanceof Reply.Nil) {
            return expected.allowsNull() ? null : new Mismatch("it found nothing");
        }
        if (reply instanceof Reply.Many many) {
            List<Reply> elements = many.elements();
            if (elements.contains(Reply.Nil.NIL) && words.is(0, "XCLAIM")) {
                return new Mismatch("it keeps a deleted entry pending");
            }
            int positive = (int) elements.stream()
                    .filter(element -> element instanceof Reply.Count number && number.value() > 0)
                    .count();
            if (expected.allowsArray(elements.size(), positive)) {
                return null;
            }
            boolean lacksField = elements.contains(new Reply.Count(-2));
            return new Mismatch(lacksField ? "it has no such field" : "it changed nothing", lacksField);
        }
        return null;
    }
}
