package dev.lockstep.local.internal.log;

import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Skips the integration tests on other systems than Linux, unless {@code -Dtests.any-os} is set. Their shared fixtures use /proc, setsid and
 * loopback addresses other than 127.0.0.1. Only Lockstep's build registers this extension, in {@code .mvn/test-classpath}.
 */
public final class LinuxOnlyTests implements ExecutionCondition {

    /** For JUnit's service loader. */
    public LinuxOnlyTests() {}

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        return OS.LINUX.isCurrentOs() || Boolean.getBoolean("tests.any-os")
                ? ConditionEvaluationResult.enabled(null)
                : ConditionEvaluationResult.disabled(
                        "Integration tests require Linux (-Dtests.any-os runs them anyway)");
    }
}
