package dev.lockstep.topology.internal;

import io.lettuce.core.RedisCommandExecutionException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Tells an endpoint that lacks a command from one that is busy or forbids it, and a proxy's own errors from a server's. */
public final class ErrorReplies {

    /** Services word "no such command" in many ways, so this lists the errors that mean something else. */
    private static final List<String> OF_THE_MOMENT_OR_USER = List.of(
            "NOPERM",
            "NOAUTH",
            "WRONGPASS",
            "ERR invalid password",
            "ERR Invalid password",
            "DENIED",
            "BUSY",
            "LOADING",
            "MASTERDOWN",
            "CLUSTERDOWN",
            "TRYAGAIN",
            "MISCONF",
            "OOM",
            "ERR max ");

    /** Of Envoy, Predixy and twemproxy. */
    private static final List<String> NOT_PASSED_ON =
            List.of("no upstream host", "ERR no server", "ERR Connection refused", "ERR No route to host");

    private static final List<String> NOT_ANSWERED = List.of(
            "upstream failure",
            "upstream protocol error",
            "ERR server connection close",
            "ERR Connection timed out",
            "ERR Connection reset by peer",
            "ERR Broken pipe");

    private ErrorReplies() {}

    /** The reply, or null if the endpoint does not offer the command. A missing permission stays a failure. */
    public static <T> CompletableFuture<@Nullable T> ifOffered(CompletableFuture<T> reply) {
        CompletableFuture<@Nullable T> offered = new CompletableFuture<>();
        CompletableFuture<T> unused = reply.whenComplete((value, failure) -> {
            if (failure == null || isNotOffered(of(failure))) {
                offered.complete(value);
            } else {
                offered.completeExceptionally(failure);
            }
        });
        return offered;
    }

    /** The error reply among the causes; null if there is none. */
    public static @Nullable String of(@Nullable Throwable failure) {
        RedisCommandExecutionException reply = Causes.find(failure, RedisCommandExecutionException.class);
        return reply == null ? null : reply.getMessage();
    }

    /** Whether this error of one of Lockstep's own questions says that the endpoint does not offer the command. */
    public static boolean isNotOffered(@Nullable String error) {
        return error != null
                && !isOneOf(error, OF_THE_MOMENT_OR_USER)
                && !isNotPassedOn(error)
                && !isNotAnswered(error);
    }

    /** As {@link #isNotOffered}, or the user may not run the command. */
    public static boolean isForbidden(@Nullable String error) {
        return isNotOffered(error) || ErrorCode.of(error) == ErrorCode.NOPERM;
    }

    /** Whether a proxy says that it has no server for the command, which has therefore not run. */
    public static boolean isNotPassedOn(@Nullable String error) {
        return isOneOf(error, NOT_PASSED_ON);
    }

    /** Whether a proxy says that its server did not answer the command, which may have run. */
    public static boolean isNotAnswered(@Nullable String error) {
        return isOneOf(error, NOT_ANSWERED);
    }

    private static boolean isOneOf(@Nullable String error, List<String> beginnings) {
        return error != null && beginnings.stream().anyMatch(error::startsWith);
    }

    /** Whether the text contains the reply of a server that has reached {@code maxclients}. */
    public static boolean isMaxClients(String error) {
        return error.contains("max number of clients");
    }
}
