package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Report;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DoctorSummaryTest {

    private static Finding finding(Severity severity, String code) {
        return Finding.of(
                code,
                severity,
                null,
                null,
                new Finding.Text(
                        Message.verbatim("a:1"),
                        Message.verbatim("problem"),
                        Message.verbatim("risk of " + code),
                        Message.verbatim("fix of " + code)));
    }

    private static List<String> withTenWarnings(Finding... others) {
        List<Finding> findings = Stream.concat(
                        Stream.of(others), IntStream.range(0, 10).mapToObj(i -> finding(Severity.WARN, "w" + i)))
                .toList();
        return new DoctorSummary(80)
                .add(new Report("redis://a", 1, findings, List.of(), Map.of())).lines().stream()
                        .map(Object::toString)
                        .toList();
    }

    @Test
    void warningsShrinkToKeepErrorsOnTheScreen() {
        assertThat(withTenWarnings(finding(Severity.ERROR, "e")))
                .hasSizeLessThanOrEqualTo(20)
                .contains("|   Fix: fix of e", "| WARN w9: problem");
    }

    @Test
    void warningsKeepTheirFixesIfThereIsNoError() {
        assertThat(withTenWarnings()).contains("|   Fix: fix of w9");
    }
}
