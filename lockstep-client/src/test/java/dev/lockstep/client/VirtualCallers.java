package dev.lockstep.client;

import java.lang.reflect.Method;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;

/**
 * Runs every test on a virtual thread, except those tagged {@link #NOT_FOR_THEM}. JUnit takes it up where
 * extensions are detected by themselves, as {@code .ci/parts/frameworks} has it; else tests run as usual.
 */
public final class VirtualCallers implements InvocationInterceptor {

    /** Tags tests of what only threads of the platform do. */
    static final String NOT_FOR_THEM = "platform-threads";

    @Override
    public void interceptTestMethod(
            Invocation<Void> test, ReflectiveInvocationContext<Method> what, ExtensionContext where) throws Throwable {
        run(test, where);
    }

    @Override
    public void interceptTestTemplateMethod(
            Invocation<Void> test, ReflectiveInvocationContext<Method> what, ExtensionContext where) throws Throwable {
        run(test, where);
    }

    private static void run(Invocation<Void> test, ExtensionContext where) throws Throwable {
        if (where.getTags().contains(NOT_FOR_THEM)) {
            test.proceed();
            return;
        }
        FutureTask<Void> running = new FutureTask<>(() -> {
            try {
                return test.proceed();
            } catch (Exception | Error e) {
                throw e;
            } catch (Throwable e) {
                throw new CompletionException(e);
            }
        });
        Thread.startVirtualThread(running);
        try {
            running.get();
        } catch (ExecutionException e) {
            throw e.getCause();
        }
    }
}
