package dev.lockstep.topology.internal.probe;

/**
 * Why a client guarantee does not hold.
 *
 * @param text a phrase for the message "Since TEXT, Lockstep does not promise ..."
 * @param denied whether an ACL rule is the cause, rather than a limitation of the endpoint
 */
public record UnkeptReason(String text, boolean denied) {

    public static UnkeptReason limitation(String text) {
        return new UnkeptReason(text, false);
    }

    static UnkeptReason missingPermission(String text) {
        return new UnkeptReason(text, true);
    }
}
