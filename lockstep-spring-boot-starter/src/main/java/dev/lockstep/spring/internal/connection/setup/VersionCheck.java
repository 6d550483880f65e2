package dev.lockstep.spring.internal.connection.setup;

import io.lettuce.core.RedisClient;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.ClassUtils;

/**
 * Fails the start if Spring Data Redis or Lettuce is too old. It is a condition so that it runs before any class that needs a newer
 * release is loaded. It looks for APIs, since a shaded jar loses the versions of its libraries.
 */
public final class VersionCheck implements Condition {

    @SuppressWarnings("InlineFormatString")
    private static final String UPGRADE_BOOT = """
            Lockstep needs Spring Boot 3.5 or newer, but found %s. Upgrade it:
              Maven, in spring-boot-starter-parent or the imported spring-boot-dependencies: <version>3.5.16</version>
              Gradle: id("org.springframework.boot") version "3.5.16"
            """;

    @SuppressWarnings("InlineFormatString")
    private static final String USE_MANAGED_VERSION = """
            Lockstep needs %1$s or newer, but found %2$s. Use the version that Spring Boot %3$s manages:
              Remove the property %4$s, and any explicit version of %5$s in your build
              Maven with imported BOMs: import spring-boot-dependencies first
              Gradle without io.spring.dependency-management: implementation(enforcedPlatform("org.springframework.boot:spring-boot-dependencies:%3$s"))
            """;

    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
        if (!ClassUtils.isPresent("io.lettuce.core.HGetExArgs", RedisClient.class.getClassLoader())) {
            throw tooOld("Lettuce 6.6", RedisClient.class, "lettuce.version", "lettuce-core");
        }
        if (!ClassUtils.isPresent(
                "org.springframework.data.redis.core.types.Expirations",
                LettuceConnectionFactory.class.getClassLoader())) {
            throw tooOld(
                    "Spring Data Redis 3.5",
                    LettuceConnectionFactory.class,
                    "spring-data-bom.version",
                    "spring-data-redis");
        }
        return true;
    }

    private static IllegalStateException tooOld(String required, Class<?> library, String property, String artifact) {
        String boot = String.valueOf(SpringBootVersion.getVersion());
        String found = library.getPackage().getImplementationVersion();
        String advice = boot.matches("(2|3\\.[0-4])\\..*")
                ? UPGRADE_BOOT.formatted(boot)
                : USE_MANAGED_VERSION.formatted(
                        required, found == null ? "an older one" : found, boot, property, artifact);
        return new IllegalStateException(advice + "To start without Lockstep, set lockstep.enabled=false");
    }
}
