package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;

/** What applications rely on in released versions. With {@code -Dlockstep.release=0.2.0} the present is recorded as that of 0.2.0. */
public final class Released {

    private static final Path FOLDER = Path.of("src/test/resources/released");

    private Released() {}

    /** Fails unless the application has every recorded meter, with its type and the same tags. */
    public static void hasMeters(String name, ListableBeanFactory application) throws IOException {
        SimpleMeterRegistry registry = new SimpleMeterRegistry();
        application.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(registry));
        Set<String> today = new TreeSet<>();
        for (Meter meter : registry.getMeters()) {
            Meter.Id id = meter.getId();
            if (id.getName().startsWith("lockstep.")) {
                StringBuilder line = new StringBuilder(id.getName() + " " + id.getType());
                id.getTags().forEach(tag -> line.append(" " + tag.getKey() + "=" + tag.getValue()));
                today.add(line.toString());
            }
        }
        holds(name, today, "What dashboards and alerts read, recorded in %s. Keep each meter with its tags");
    }

    /**
     * Fails unless every recorded line is among those of today.
     *
     * @param advice with {@code %s} for the file
     */
    static void holds(String name, Set<String> today, String advice) throws IOException {
        String present = System.getProperty("lockstep.release", "");
        if (!present.isEmpty()) {
            Files.write(Files.createDirectories(FOLDER.resolve(present)).resolve(name + ".txt"), today);
        }
        try (Stream<Path> releases = Files.list(FOLDER)) {
            for (Path file : releases.map(release -> release.resolve(name + ".txt"))
                    .filter(Files::exists)
                    .toList()) {
                assertThat(Files.readAllLines(file).stream().filter(line -> !today.contains(line)))
                        .as(advice, file)
                        .isEmpty();
            }
        }
    }
}
