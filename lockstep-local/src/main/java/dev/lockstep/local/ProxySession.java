package dev.lockstep.local;

import java.net.ProtocolException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The protocol state of one client connection through a simulated Redis proxy or managed service. It does no I/O, and has three jobs:
 *
 * <ul>
 *   <li>It matches replies to requests in order, allowing for Pub/Sub pushes and CLIENT REPLY.
 *   <li>It applies the service's {@code EndpointRules}, which may refuse a command, disconnect the client, or rewrite INFO and ROLE.
 *   <li>It records the login, connection settings and subscriptions, and replays them if the server is replaced while the client stays
 *       connected. A transaction cannot be replayed, so its EXEC is made to fail.
 * </ul>
 */
final class ProxySession {
    /**
     * A command that Redis does not know, sent to provoke an error. It stands in for a refused command: the server's error arrives at the
     * right position among the replies, and is then replaced by the refusal. Inside MULTI, it also makes EXEC fail.
     */
    private static final Request UNKNOWN_COMMAND = Request.of("refused-by-the-endpoint");

    private static final Set<String> CONNECTION_STATE_COMMANDS =
            Set.of("SELECT", "READONLY", "READWRITE", "CLIENT SETNAME", "CLIENT TRACKING");

    /**
     * A request that awaits its reply.
     *
     * @param refusal the error that replaces the reply; null if the command is allowed
     * @param internal whether the proxy itself sent it, so that the client must not see the reply
     */
    private record PendingRequest(Request request, @Nullable Frame refusal, boolean internal) {}

    private final EndpointRules rules;
    private final Consumer<Frame> toClient;
    private final Consumer<Frame> toServer;
    private final ArrayDeque<PendingRequest> pending = new ArrayDeque<>();
    private final Subscriptions subscriptions = new Subscriptions();
    private final SequencedMap<String, Request> authCommands = new LinkedHashMap<>();
    private final SequencedMap<String, Request> stateCommands = new LinkedHashMap<>();
    /** How many confirmations the oldest pending (UN)SUBSCRIBE has received. It gets one per channel. */
    private int subscriptionConfirmations;

    private boolean repliesOff;
    private boolean skipNextReply;
    private String clientId = "";
    private boolean acceptingRequests = true;

    /** The MULTI of the transaction that the client is sending; null outside a transaction. Updated when requests are sent. */
    private @Nullable Request openMulti;
    /** The commands that the server has answered with QUEUED; null outside a transaction. Updated when replies arrive. */
    private @Nullable List<Request> queuedCommands;

    private boolean watching;
    /** Whether the server was lost during a WATCH, so that the next transaction must fail. */
    private boolean watchLost;

    ProxySession(EndpointRules rules, Consumer<Frame> toClient, Consumer<Frame> toServer) {
        this.rules = rules;
        this.toClient = toClient;
        this.toServer = toServer;
    }

    boolean isAcceptingRequests() {
        return acceptingRequests;
    }

    boolean shouldClose() {
        return !acceptingRequests && pending.isEmpty();
    }

    boolean isSubscribed() {
        return subscriptions.hasAny();
    }

    /** The current server's reply to CLIENT ID; empty if that was not sent. */
    String clientId() {
        return clientId;
    }

    /** Handles a request from the client. Returns whether it was forwarded to the server. */
    boolean onRequest(Request request) {
        if (rules.disconnectsOn(request)) {
            acceptingRequests = false;
            return false;
        }
        Frame refusal = rules.refusalOf(request);
        Request sent = refusal == null ? request : UNKNOWN_COMMAND;
        if (trackReplyMode(sent)) {
            pending.add(new PendingRequest(sent, refusal, false));
        }
        toServer.accept(sent.frame());
        trackSentCommand(sent);
        return refusal == null;
    }

    /** Answers invalid RESP as a server does, after all earlier requests, and accepts no more. */
    void onProtocolError(ProtocolException problem) {
        pending.add(
                new PendingRequest(UNKNOWN_COMMAND, Frame.error("ERR Protocol error: " + problem.getMessage()), false));
        toServer.accept(UNKNOWN_COMMAND.frame());
        acceptingRequests = false;
    }

    /** Tracks CLIENT REPLY, and returns whether the server will reply to this request. */
    private boolean trackReplyMode(Request request) {
        boolean skipped = skipNextReply;
        String mode = request.nameWithSubcommand().equals("CLIENT REPLY") ? request.keyword(2) : "";
        skipNextReply = mode.equals("SKIP");
        if (mode.equals("ON") || request.name().equals("RESET")) {
            repliesOff = false;
            return true;
        }
        repliesOff |= mode.equals("OFF");
        return !repliesOff && !skipped && !skipNextReply;
    }

    private void trackSentCommand(Request request) {
        switch (request.name()) {
            case "QUIT" -> acceptingRequests = false;
            case "WATCH" -> watching = true;
            case "MULTI" -> {
                openMulti = openMulti == null ? request : openMulti;
                if (watchLost) {
                    sendInternal(UNKNOWN_COMMAND); // the WATCH was lost with the old server, so EXEC must fail
                }
            }
            case "EXEC", "DISCARD" -> endTransactionIf(openMulti != null);
            case "UNWATCH" -> endTransactionIf(openMulti == null); // after MULTI it is only queued
            case "RESET" -> endTransactionIf(true);
            default -> {}
        }
    }

    private void endTransactionIf(boolean ends) {
        if (ends) {
            openMulti = null;
            watching = false;
            watchLost = false;
        }
    }

    private void sendInternal(Request request) {
        if (!repliesOff) {
            pending.add(new PendingRequest(request, null, true));
        }
        toServer.accept(request.frame());
    }

    /** Handles a reply or a push from the server. */
    void onReply(Frame frame) throws ProtocolException {
        PendingRequest head = pending.peek();
        String pushType = subscriptions.trackPush(
                frame, head == null ? "" : head.request().name());
        // Pass on a frame that answers no pending request, such as a Pub/Sub message.
        if (head == null
                || !(pushType.isEmpty() || pushType.equals(head.request().name()))) {
            toClient.accept(frame);
            return;
        }
        // An ordinary reply completes the request. A subscription command is complete after its last confirmation.
        if (pushType.isEmpty() || subscriptions.isFullyConfirmed(head.request(), ++subscriptionConfirmations)) {
            pending.remove();
            subscriptionConfirmations = 0;
        }
        if (head.internal()) {
            if (frame.isError() && !head.request().equals(UNKNOWN_COMMAND)) {
                closeSession(); // restoring the login, database or subscriptions failed
            }
            return;
        }
        toClient.accept(head.refusal() != null ? head.refusal() : processReply(head.request(), frame));
        if (rules.disconnectsAfter(frame)) {
            closeSession();
        }
    }

    private void closeSession() {
        acceptingRequests = false;
        pending.clear();
    }

    /**
     * Updates the connection state from a reply, and returns the reply as the client should see it. A command inside a transaction is
     * processed only when EXEC returns its result.
     */
    @SuppressWarnings("ReferenceEquality") // a later MULTI is equal, but another transaction
    private Frame processReply(Request request, Frame frame) throws ProtocolException {
        List<Request> transaction = queuedCommands;
        if (transaction != null && frame.wire().equals("+QUEUED\r\n")) {
            transaction.add(request);
            return frame;
        }
        if (request.name().equals("EXEC") || request.name().equals("DISCARD")) {
            queuedCommands = null;
            return transaction == null ? frame : processExecReply(transaction, frame);
        }
        if (!frame.isError()) {
            trackSuccessfulCommand(request, frame);
            return rules.rewriteReply(request, frame);
        }
        // MULTI itself failed, so no transaction is open.
        if (request == openMulti) {
            openMulti = null;
        }
        return frame;
    }

    private Frame processExecReply(List<Request> transaction, Frame frame) throws ProtocolException {
        List<Frame> results = frame.elements();
        if (results.isEmpty() || results.size() != transaction.size()) {
            return frame;
        }
        for (int i = 0; i < results.size(); i++) {
            results.set(i, processReply(transaction.get(i), results.get(i)));
        }
        return Frame.array(results);
    }

    private void trackSuccessfulCommand(Request request, Frame frame) {
        String name = request.name().equals("CLIENT") ? request.nameWithSubcommand() : request.name();
        switch (name) {
            case "MULTI" -> queuedCommands = new ArrayList<>();
            case "CLIENT ID" -> clientId = frame.text();
            // The key includes the argument count, so that a HELLO without a password does not replace a HELLO with a
            // password.
            case "AUTH", "HELLO" -> authCommands.putLast(name + request.args().size(), request);
            case "RESET" -> {
                queuedCommands = null;
                authCommands.clear();
                stateCommands.clear();
                subscriptions.clear();
            }
            default -> {
                if (CONNECTION_STATE_COMMANDS.contains(name)) {
                    stateCommands.putLast(name, request);
                }
            }
        }
    }

    /** The server is gone or was replaced: each request in flight gets the proxy's error, whether it has run or not. */
    void onServerLost() {
        for (PendingRequest lost : pending) {
            if (!lost.internal()) {
                toClient.accept(lost.refusal() != null ? lost.refusal() : Frame.error(rules.upstreamError));
            }
        }
        pending.clear();
        subscriptionConfirmations = 0;
        queuedCommands = null;
        clientId = "";
        watchLost = watching;
    }

    /** Replays the client's connection state on a new server connection. */
    void onServerConnected() {
        boolean repliesWereOff = repliesOff;
        repliesOff = false;
        authCommands.values().forEach(this::sendInternal);
        stateCommands.values().forEach(this::sendInternal);
        subscriptions.resubscribeCommands().forEach(this::sendInternal);
        if (repliesWereOff || skipNextReply) {
            toServer.accept(Frame.command("CLIENT", "REPLY", repliesWereOff ? "OFF" : "SKIP"));
            repliesOff = repliesWereOff;
        }
        if (openMulti != null) {
            // The commands queued on the old server are lost. Reopen the transaction with an error in it, so that EXEC
            // fails.
            sendInternal(openMulti);
            sendInternal(UNKNOWN_COMMAND);
        }
    }
}
