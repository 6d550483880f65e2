package dev.lockstep.watch.internal.model;

import dev.lockstep.topology.Message;
import org.jspecify.annotations.Nullable;

/** Makes messages of the texts in JSON records, whose message fields are null if another release wrote them. */
public final class Texts {

    private Texts() {}

    /** The message, or else the English text. */
    public static Message orEnglish(@Nullable Message message, String english) {
        return message != null ? message : Message.verbatim(english);
    }

    /** A finding's {@code where}. Its values are stable identifiers, some of which are English words. */
    public static Message location(String where) {
        return switch (where) {
            case "the deployment" -> Message.of("watch.where.deployment");
            case "the cluster" -> Message.of("watch.where.cluster");
            case "the sentinels" -> Message.of("watch.where.sentinels");
            default -> Message.verbatim(where);
        };
    }
}
