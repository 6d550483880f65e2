package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import java.util.List;
import java.util.Map;

/**
 * Describes, for command-line reports, the client guarantees ({@link Promise}) that do not hold on a deployment. If a
 * permission is the cause, it adds that the application may log in as another user than the tool.
 */
public final class Promises {

    private static final Message OTHER_USER = Message.of("doctor.guarantees.other-user");

    private Promises() {}

    /**
     * Returns paragraphs; none if all guarantees hold.
     *
     * @param unkept the guarantees that do not hold, each with its reason
     */
    public static List<Message> describe(Map<Promise, Message> unkept) {
        if (unkept.isEmpty()) {
            return List.of();
        }
        Message description = Promise.describeMessage(unkept);
        return description.contains("topology.guarantee.client-forbidden")
                ? List.of(description, OTHER_USER)
                : List.of(description);
    }
}
