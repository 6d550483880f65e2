package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.ErrorCode;

/**
 * Sends the commands of a preflight check, and turns transient errors such as LOADING into a {@link RetryLaterException}, so that the check
 * does not mistake them for a refusal.
 */
final class Readiness {

    private Readiness() {}

    /** Returns the reply, which may be a permanent error. */
    static Reply call(ServerConnection server, RespCommand command) throws RetryLaterException, InterruptedException {
        return throwIfTransient(server.callOrError(command), server, command);
    }

    /** As {@link #call}, for a reply that has arrived. */
    static Reply throwIfTransient(Reply reply, ServerConnection server, RespCommand command)
            throws RetryLaterException {
        if (reply instanceof Reply.Failure failure && CommandProbe.isTransient(failure)) {
            throw new RetryLaterException(
                    Message.of("sync.server.rejected", server.node(), command.name(), failure.text()), failure.code());
        }
        return reply;
    }

    /** As {@link ServerConnection#facts}, but only of a server that has its data and runs commands. */
    static ServerFacts readFacts(ServerConnection server, String... settings)
            throws RetryLaterException, InterruptedException {
        ServerFacts facts = server.facts(settings);
        if (facts.info().text().isEmpty()) {
            facts = ServerFacts.of(server.node(), call(server, RespCommand.of("INFO")), facts.config());
        }
        if (facts.number("loading") == 1) {
            throw new RetryLaterException(server.node() + " is loading its data", ErrorCode.LOADING);
        }
        return facts;
    }
}
