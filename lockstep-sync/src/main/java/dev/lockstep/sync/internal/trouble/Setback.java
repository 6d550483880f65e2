package dev.lockstep.sync.internal.trouble;

import dev.lockstep.topology.internal.Causes;
import java.util.concurrent.ExecutionException;

/** Something that time may mend, such as a failover: what is under way ends, and is begun again from the target's word. */
public final class Setback extends Exception {

    public Setback(String why) {
        super(why);
    }

    /** Of what went wrong elsewhere. */
    public static Setback of(ExecutionException failure) {
        Throwable cause = failure.getCause();
        return new Setback(causes(cause == null ? failure : cause));
    }

    /** What an exception and its causes say, for people. */
    public static String causes(Throwable e) {
        StringBuilder text = new StringBuilder();
        for (Throwable cause : Causes.of(e)) {
            String message = cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage();
            if (text.indexOf(message) < 0) {
                text.append(text.isEmpty() ? "" : ": ").append(message);
            }
        }
        return text.toString();
    }
}
