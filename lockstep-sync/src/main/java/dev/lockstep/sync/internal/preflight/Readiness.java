package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.CommandTrial;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;

/** Keeps a check from taking "not now" for an answer. */
final class Readiness {

    private Readiness() {}

    /**
     * The reply, which may be a refusal.
     *
     * @throws RetryLaterException if it is an error that passes
     */
    static Reply ask(ServerConnection server, CommandWords command) throws RetryLaterException, InterruptedException {
        return answer(server.askOrError(command), server, command);
    }

    /** As {@link #ask}, for a reply that has arrived. */
    static Reply answer(Reply reply, ServerConnection server, CommandWords command) throws RetryLaterException {
        if (reply instanceof Reply.Failure failure && CommandTrial.passes(failure)) {
            throw new RetryLaterException(
                    server.node() + " answered " + command.name() + " with: " + failure.text(), failure.code());
        }
        return reply;
    }

    /** As {@link ServerConnection#facts}, but only of a server that has its data and runs commands. */
    static ServerFacts facts(ServerConnection server, String... settings)
            throws RetryLaterException, InterruptedException {
        ServerFacts facts = server.facts(settings);
        if (facts.info().text().isEmpty()) {
            facts = ServerFacts.of(server.node(), ask(server, CommandWords.of("INFO")), facts.config());
        }
        if (facts.number("loading") == 1) {
            throw new RetryLaterException(server.node() + " is loading its data", ErrorCode.LOADING);
        }
        return facts;
    }
}
