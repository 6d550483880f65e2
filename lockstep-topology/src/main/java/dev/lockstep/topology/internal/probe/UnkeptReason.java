package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Message;

/**
 * Why a client guarantee does not hold.
 *
 * @param message a clause for the sentence "Because CLAUSE, Lockstep cannot provide ..."
 * @param denied whether an ACL rule is the cause, rather than a limitation of the endpoint
 */
public record UnkeptReason(Message message, boolean denied) {

    public static UnkeptReason limitation(Message message) {
        return new UnkeptReason(message, false);
    }

    static UnkeptReason missingPermission(Message message) {
        return new UnkeptReason(message, true);
    }
}
