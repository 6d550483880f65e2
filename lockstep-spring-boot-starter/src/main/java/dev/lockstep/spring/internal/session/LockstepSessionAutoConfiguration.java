package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.LockstepAutoConfiguration;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.internal.connection.setup.FactoryReplacer;
import io.micrometer.context.ContextRegistry;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.http.server.reactive.HttpHandlerDecoratorFactory;
import org.springframework.web.server.adapter.ForwardedHeaderTransformer;

/**
 * Auto-configuration for read-your-writes across processes: with {@code lockstep.session.propagation}, a cookie or header carries the
 * replication positions that a user has seen.
 */
@AutoConfiguration(after = LockstepAutoConfiguration.class)
@ConditionalOnBean(FactoryReplacer.class)
public class LockstepSessionAutoConfiguration {

    /** Opt-in, since a library should not set cookies unasked. */
    static final class PropagationEnabled implements Condition {

        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return !"none"
                    .equalsIgnoreCase(context.getEnvironment().getProperty("lockstep.session.propagation", "none"));
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
    @Conditional(PropagationEnabled.class)
    static class Servlets {

        @Bean
        SessionFilter lockstepSessionFilter(LockstepProperties properties, ConfigurableListableBeanFactory beans) {
            return new SessionFilter(properties.session().propagation(), () -> SessionFactories.of(beans));
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
    @Conditional(PropagationEnabled.class)
    static class WebFlux {

        @Bean
        HttpHandlerDecoratorFactory lockstepSessionHandler(
                LockstepProperties properties,
                ConfigurableListableBeanFactory beans,
                ObjectProvider<ForwardedHeaderTransformer> forwarded) {
            return handler -> new SessionHttpHandler(
                    handler,
                    properties.session().propagation(),
                    () -> SessionFactories.of(beans),
                    forwarded.getIfAvailable());
        }
    }

    /**
     * Propagates the request's session to other threads through Micrometer's context propagation, as with
     * {@code spring.reactor.context-propagation=auto}.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(ContextRegistry.class)
    @Conditional(PropagationEnabled.class)
    static class OtherThreads {

        OtherThreads() {
            ContextRegistry.getInstance()
                    .registerThreadLocalAccessor(
                            RequestSession.KEY,
                            RequestSession::current,
                            RequestSession::bindToThread,
                            RequestSession::unbindFromThread);
        }
    }
}
