package dev.lockstep.topology.internal;

import io.lettuce.core.RedisCommandExecutionException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Classifies error replies: unsupported commands, transient or permission errors, and the errors that proxies generate themselves. */
public final class ErrorReplies {

    /** Services word "no such command" in many ways, so this lists the errors that mean something else. */
    private static final List<String> TRANSIENT_OR_AUTH_PREFIXES = List.of(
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
    private static final List<String> NOT_FORWARDED_PREFIXES =
            List.of("no upstream host", "ERR no server", "ERR Connection refused", "ERR No route to host");

    private static final List<String> UPSTREAM_FAILURE_PREFIXES = List.of(
            "upstream failure",
            "upstream protocol error",
            "ERR server connection close",
            "ERR Connection timed out",
            "ERR Connection reset by peer",
            "ERR Broken pipe");

    private ErrorReplies() {}

    /** The reply, or null if the endpoint does not offer the command. A missing permission stays a failure. */
    public static <T> CompletableFuture<@Nullable T> nullIfUnsupported(CompletableFuture<T> reply) {
        return nullIf(reply, ErrorReplies::isUnsupported);
    }

    /** The reply, or null if the endpoint does not offer the command, or the user may not run it. */
    public static <T> CompletableFuture<@Nullable T> nullIfUnavailable(CompletableFuture<T> reply) {
        return nullIf(reply, ErrorReplies::isUnsupportedOrDenied);
    }

    private static <T> CompletableFuture<@Nullable T> nullIf(
            CompletableFuture<T> reply, Predicate<@Nullable String> isTolerated) {
        CompletableFuture<@Nullable T> result = new CompletableFuture<>();
        var _ = reply.whenComplete((value, failure) -> {
            if (failure == null || isTolerated.test(of(failure))) {
                result.complete(value);
            } else {
                result.completeExceptionally(failure);
            }
        });
        return result;
    }

    /** The error reply among the causes; null if there is none. */
    public static @Nullable String of(@Nullable Throwable failure) {
        RedisCommandExecutionException reply = Causes.find(failure, RedisCommandExecutionException.class);
        return reply == null ? null : reply.getMessage();
    }

    /** Whether the error means that the endpoint does not support the command. Valid only for Lockstep's own, well-formed commands. */
    public static boolean isUnsupported(@Nullable String error) {
        return error != null
                && !startsWithAny(error, TRANSIENT_OR_AUTH_PREFIXES)
                && !isNotForwarded(error)
                && !isUpstreamFailure(error);
    }

    /** As {@link #isUnsupported}, or the user may not run the command. */
    public static boolean isUnsupportedOrDenied(@Nullable String error) {
        return isUnsupported(error) || ErrorCode.of(error) == ErrorCode.NOPERM;
    }

    /** Whether a proxy says that it has no server for the command, which has therefore not run. */
    public static boolean isNotForwarded(@Nullable String error) {
        return startsWithAny(error, NOT_FORWARDED_PREFIXES);
    }

    /** Whether a proxy says that its server did not answer the command, which may have run. */
    public static boolean isUpstreamFailure(@Nullable String error) {
        return startsWithAny(error, UPSTREAM_FAILURE_PREFIXES);
    }

    private static boolean startsWithAny(@Nullable String error, List<String> prefixes) {
        return error != null && prefixes.stream().anyMatch(error::startsWith);
    }

    /** Whether the text contains the reply of a server that has reached {@code maxclients}. */
    public static boolean isMaxClients(String error) {
        return error.contains("max number of clients");
    }
}
