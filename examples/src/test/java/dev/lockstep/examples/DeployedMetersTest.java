package dev.lockstep.examples;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Holds the metrics of the alert rules, the dashboard and the manual against the code: a misspelt one would never raise an alert. */
class DeployedMetersTest {

    private static final Pattern METRIC = Pattern.compile("\\blockstep_([a-z_]+?)(?:_total)?\\b");

    /** A meter's name is the first text in the call that makes it, with or without a prefix that its class adds. */
    private static final Pattern METER =
            Pattern.compile("\\b(?:builder|add|counter|gauge|flag|seconds|age)\\(\\s*(?:registry,\\s*)?\"([a-z.]+)\"");

    private static final Pattern PREFIX = Pattern.compile("\"lockstep\\.((?:readthrough|proxy)\\.)\" \\+");

    private static final Set<String> METERS = Repository.mainSources().stream()
            .map(Repository::read)
            .filter(source -> source.contains("import io.micrometer."))
            .flatMap(DeployedMetersTest::meters)
            .collect(toSet());

    private static Stream<String> meters(String source) {
        String prefix = PREFIX.matcher(source)
                .results()
                .map(found -> found.group(1))
                .findFirst()
                .orElse("");
        return METER.matcher(source)
                .results()
                .map(meter -> meter.group(1))
                .filter(name -> !name.endsWith("."))
                .map(name -> (prefix + name.replaceFirst("^lockstep\\.", "")).replace('.', '_'));
    }

    private static List<String> metrics(String file) {
        return METRIC.matcher(Repository.read(file))
                .results()
                .map(metric -> metric.group(1))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"deploy/prometheus/alerts.yaml", "deploy/grafana/lockstep.json", "docs/reference/watch.md"})
    void everyMetricIsAMeterOfTheCode(String file) {
        assertThat(metrics(file)).isNotEmpty().isSubsetOf(METERS);
    }

    @Test
    void theManualOfWatchListsEveryMeter() {
        String source =
                Repository.read("lockstep-watch/src/main/java/dev/lockstep/watch/internal/web/WatchMeters.java");

        assertThat(meters(source)).isNotEmpty().isSubsetOf(metrics("docs/reference/watch.md"));
    }
}
