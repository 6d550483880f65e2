package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Assigns the parts of a session token to an application's connection factories.
 *
 * @param main the matcher of the only or primary factory; null if there is none that uses Lockstep
 * @param others the matchers of the other factories
 */
public record SessionFactories(@Nullable TokenPartMatcher main, List<TokenPartMatcher> others) {

    /** The factories that exist now. This creates no lazy factory except the main one. */
    @SuppressWarnings("ReferenceEquality")
    public static SessionFactories of(ConfigurableListableBeanFactory beans) {
        Object main = beans.getBeanProvider(RedisConnectionFactory.class).getIfUnique();
        List<TokenPartMatcher> others = new ArrayList<>();
        for (String name : beans.getBeanNamesForType(RedisConnectionFactory.class)) {
            if (beans.getSingleton(name) instanceof LockstepConnectionFactory other && other != main) {
                others.add(other.tokenMatcher());
            }
        }
        return new SessionFactories(
                main instanceof LockstepConnectionFactory lockstepFactory ? lockstepFactory.tokenMatcher() : null,
                others);
    }

    /** Null if no factory recognizes the part. */
    @Nullable
    TokenPartMatcher ownerOf(TokenPart part) {
        return main != null && main.owns(part)
                ? main
                : others.stream()
                        .filter(matcher -> matcher.owns(part))
                        .findFirst()
                        .orElse(null);
    }

    /**
     * Gives a part without a deployment ID the ID of the factory that owns it, which in doubt is the main one; drops it if none can. The
     * sender tracked only one factory, but may have written through others, so each other non-main factory gets a primary-only part.
     */
    List<TokenPart> resolveUnidentified(TokenPart part) {
        TokenPartMatcher owner = ownerOf(part);
        if (owner == null && main != null && main.mayOwn(part)) {
            owner = main;
        }
        List<TokenPart> parts = new ArrayList<>();
        for (TokenPartMatcher other : others) {
            if (other != owner) {
                parts.add(TokenPart.primaryOnly(other.deploymentId()));
            }
        }
        if (owner != null) {
            parts.add(owner.withLocalNames(part));
        }
        return parts;
    }
}
