package dev.lockstep.doctor;

import dev.lockstep.topology.Message;

/**
 * A health check rule that could not be evaluated for a server.
 *
 * @param code the rule's code, such as {@code no-replica}
 * @param where the server
 * @param why the reason, such as the server's error reply or a missing ACL permission
 * @param whyMessage the same reason, for translation
 */
public record NotChecked(String code, String where, String why, Message whyMessage) {

    public NotChecked(String code, String where, Message why) {
        this(code, where, why.toString(), why);
    }
}
