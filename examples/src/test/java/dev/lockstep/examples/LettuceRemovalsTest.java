package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Lists each call of something that the build's Lettuce has deprecated, which Lettuce 8 may remove. The compiler cannot tell: it is
 * silenced there, and it compiles the starter against the oldest Lettuce.
 */
@Tag("long")
class LettuceRemovalsTest {

    /** Each of Lettuce's members stands in one class. Replace a call once the oldest supported Lettuce has the replacement. */
    private static final String CALLS = """
            Builder.withAuthentication in topology.internal.config.Credentials
            RedisCredentialsProvider.credentials in topology.internal.config.Credentials
            RedisCredentialsProvider.resolveCredentials in topology.internal.config.Credentials
            RedisCredentialsProvider.supportsStreaming in topology.internal.config.Credentials
            RedisURI.getCredentialsProvider in topology.internal.config.Credentials
            RedisURI.setCredentialsProvider in topology.internal.config.Credentials
            StatefulRedisConnection.reactive in spring.internal.connection.ViewConnections
            """;

    @Test
    void theseAreAllCalls() throws IOException {
        Set<String> calls = new TreeSet<>();
        for (JavaClass type : new ClassFileImporter().importPaths(shippedClasses())) {
            type.getAccessesFromSelf().stream()
                    .filter(access -> access.getTargetOwner().getPackageName().startsWith("io.lettuce"))
                    .flatMap(access -> access.getTarget().resolveMember().stream())
                    .filter(LettuceRemovalsTest::isDeprecated)
                    .forEach(member -> calls.add(member.getOwner().getSimpleName() + "." + member.getName() + " in "
                            + type.getName().replaceAll("^dev\\.lockstep\\.|\\$.*", "")));
        }
        assertThat(calls).containsExactlyElementsOf(CALLS.lines().toList());
    }

    private static List<Path> shippedClasses() throws IOException {
        try (Stream<Path> modules = Files.list(Repository.ROOT)) {
            return modules.filter(module -> module.getFileName().toString().matches("lockstep-(?!bench).*"))
                    .map(module -> module.resolve("target/classes"))
                    .filter(Files::isDirectory)
                    .toList();
        }
    }

    private static boolean isDeprecated(JavaMember member) {
        return member.isAnnotatedWith(Deprecated.class) || member.getOwner().isAnnotatedWith(Deprecated.class);
    }
}
