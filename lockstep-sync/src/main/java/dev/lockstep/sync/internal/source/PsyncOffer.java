package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Whether a server lets this user replicate, found out without making it take a snapshot.
 *
 * @param why the server's answer without secrets; empty if it offers PSYNC
 */
public record PsyncOffer(Verdict verdict, String why) {

    /* A server before 7.0 checks the name and the user's rights when it queues PSYNC in a transaction, and nothing runs without EXEC.
     * A later server refuses PSYNC in a transaction before it checks the rights. So it gets PSYNC outside one, with an offset that is
     * no number, which it rejects; an earlier server would begin a full copy instead. It does not even log the attempt while its reply
     * to a preceding PING is unsent. */

    private static final PsyncOffer OFFERED = new PsyncOffer(Verdict.OFFERED, "");
    private static final CommandWords PING = CommandWords.of("PING");
    private static final Pattern PSYNC_HAS_RUN = Pattern.compile("pending output|not an integer");
    private static final Pattern PERMANENT = Pattern.compile(
            "(?i)^NOPERM|unknown command|not allowed|not supported?|unsupported|disabled|forbidden|denied");

    /** From the best to the worst. */
    public enum Verdict {
        OFFERED,
        /** The server did not answer, or with an error that may pass. */
        UNKNOWN,
        REFUSED
    }

    /** The worst offer of these nodes. */
    public static PsyncOffer of(ServerAccess source, List<NodeAddress> nodes, PsyncName name)
            throws InterruptedException {
        PsyncOffer worst = nodes.isEmpty() ? new PsyncOffer(Verdict.UNKNOWN, "no node answers") : OFFERED;
        for (NodeAddress node : nodes) {
            PsyncOffer offer;
            try {
                offer = ask(source, node, name);
            } catch (RetryLaterException e) {
                offer = new PsyncOffer(Verdict.UNKNOWN, String.valueOf(e.getMessage()));
            }
            worst = offer.verdict.compareTo(worst.verdict) > 0 ? offer : worst;
        }
        return worst;
    }

    private static PsyncOffer ask(ServerAccess source, NodeAddress node, PsyncName name)
            throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = source.probe(node)) {
            Reply replconf = probe.askOrError("REPLCONF", "capa", "psync2");
            if (probe.askOrError("MULTI") instanceof Reply.Failure failure) {
                return new PsyncOffer(Verdict.UNKNOWN, node + " answered MULTI with: " + failure.text());
            }
            Reply reply = probe.awaitOrError(probe.send(name.command("?", "-1")), PING);
            if (reply instanceof Reply.Failure failure && failure.text().contains("inside a transaction")) {
                reply = outsideTransaction(source, node, name);
            }
            if (reply instanceof Reply.Failure failure
                    && !PSYNC_HAS_RUN.matcher(failure.text()).find()) {
                return judge(failure, node + " answered " + name + " with: " + name.hiddenIn(failure.text()));
            }
            return replconf instanceof Reply.Failure failure
                    ? judge(failure, node + " answered REPLCONF with: " + failure.text())
                    : OFFERED;
        }
    }

    private static Reply outsideTransaction(ServerAccess source, NodeAddress node, PsyncName name)
            throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = source.probe(node)) {
            return probe.askAll(List.of(PING, name.command("?", "none"), PING)).get(1);
        }
    }

    private static PsyncOffer judge(Reply.Failure failure, String why) {
        boolean isPermanent =
                !failure.isPassing() && PERMANENT.matcher(failure.text()).find();
        return new PsyncOffer(isPermanent ? Verdict.REFUSED : Verdict.UNKNOWN, why.strip());
    }
}
