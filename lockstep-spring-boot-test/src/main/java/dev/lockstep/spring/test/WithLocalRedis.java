package dev.lockstep.spring.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs real Redis servers for the application of a {@code @SpringBootTest}, and connects it to them.
 *
 * <pre>{@code
 * @SpringBootTest
 * @WithLocalRedis(Kind.SENTINEL)
 * class OrderTest {
 *
 *     @Autowired
 *     LocalDeployment servers;
 *
 *     @Test
 *     void ordersAreTakenWhenThePrimaryDies() {
 *         servers.primary().kill();
 *         // ...
 *     }
 * }
 * }</pre>
 *
 * <p>The servers live as long as the application's context, which Spring keeps for all test classes of the same configuration.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@Documented
public @interface WithLocalRedis {

    /** What to run. */
    Kind value() default Kind.STANDALONE;

    /**
     * What {@link WithLocalRedis} runs.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    enum Kind {
        /** One server. */
        STANDALONE,
        /** A primary, two replicas and three sentinels. */
        SENTINEL,
        /** A Redis Cluster of three shards. */
        CLUSTER
    }
}
