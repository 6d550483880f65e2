package dev.lockstep.spring;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * The servers of an application's factories, among which a token's parts are shared out.
 *
 * @param main those of the only or the primary factory; null if there is none over Lockstep
 */
record SessionFactories(@Nullable SessionServers main, List<SessionServers> others) {

    /** The factories that exist now. This creates no lazy factory except the main one. */
    static SessionFactories of(ConfigurableListableBeanFactory beans) {
        Object main = beans.getBeanProvider(RedisConnectionFactory.class).getIfUnique();
        List<SessionServers> others = new ArrayList<>();
        for (String name : beans.getBeanNamesForType(RedisConnectionFactory.class)) {
            if (beans.getSingleton(name) instanceof LockstepConnectionFactory other && other != main) {
                others.add(other.sessionServers());
            }
        }
        return new SessionFactories(
                main instanceof LockstepConnectionFactory own ? own.sessionServers() : null, others);
    }

    /** Null if the part belongs to none of them, as far as they know. */
    @Nullable
    SessionServers ownerOf(TokenPart part) {
        return main != null && main.own(part)
                ? main
                : others.stream()
                        .filter(servers -> servers.own(part))
                        .findFirst()
                        .orElse(null);
    }

    /** What a part that names no servers means here. Its sender knew of one factory only, and may have written to the others, too. */
    List<TokenPart> named(TokenPart part) {
        SessionServers owner = ownerOf(part);
        if (owner == null && main != null && main.mayOwn(part)) {
            owner = main;
        }
        List<TokenPart> parts = new ArrayList<>();
        for (SessionServers other : others) {
            if (other != owner) {
                parts.add(TokenPart.untold(other.id()));
            }
        }
        if (owner != null) {
            parts.add(owner.named(part));
        }
        return parts;
    }
}
