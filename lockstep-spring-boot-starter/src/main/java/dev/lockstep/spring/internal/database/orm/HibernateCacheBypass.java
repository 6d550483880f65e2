package dev.lockstep.spring.internal.database.orm;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.hibernate.boot.registry.StandardServiceInitiator;
import org.hibernate.boot.registry.StandardServiceRegistryBuilder;
import org.hibernate.cache.internal.NoCachingRegionFactory;
import org.hibernate.cache.internal.RegionFactoryInitiator;
import org.hibernate.cache.spi.DomainDataRegion;
import org.hibernate.cache.spi.QueryResultsRegion;
import org.hibernate.cache.spi.RegionFactory;
import org.hibernate.cache.spi.access.CachedDomainDataAccess;
import org.hibernate.service.spi.ServiceContributor;
import org.hibernate.service.spi.ServiceRegistryImplementor;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.support.AopUtils;
import org.springframework.util.ClassUtils;

/**
 * Makes Hibernate's second-level and query caches miss during a load, so that its statements show every table that it reads. Hibernate
 * finds this class as a service. It does nothing in a persistence unit without {@link #SETTING}.
 *
 * <p>A session's {@code CacheMode} would not do: {@code find} and query hints override it, and lookups by natural ID ignore it.
 */
public final class HibernateCacheBypass implements ServiceContributor {

    /** Its value is a {@code BooleanSupplier} that says whether the calling thread is loading. */
    public static final String SETTING = "dev.lockstep.cache-bypass";

    @Override
    public void contribute(StandardServiceRegistryBuilder services) {
        if (services.getSettings().get(SETTING) instanceof BooleanSupplier isLoading) {
            services.addInitiator(new Initiator(isLoading));
        }
    }

    private record Initiator(BooleanSupplier isLoading) implements StandardServiceInitiator<RegionFactory> {

        @Override
        public Class<RegionFactory> getServiceInitiated() {
            return RegionFactory.class;
        }

        @Override
        public RegionFactory initiateService(Map<String, Object> settings, ServiceRegistryImplementor registry) {
            RegionFactory regions = RegionFactoryInitiator.INSTANCE.initiateService(settings, registry);
            return regions instanceof NoCachingRegionFactory
                    ? regions
                    : (RegionFactory) new Bypass(regions, isLoading).proxy();
        }
    }

    /** A proxy for the region factory, and for the regions and access strategies that it returns. It changes only their reads of data. */
    private record Bypass(Object target, BooleanSupplier isLoading) implements InvocationHandler {

        Object proxy() {
            return Proxy.newProxyInstance(
                    target.getClass().getClassLoader(), ClassUtils.getAllInterfaces(target), this);
        }

        @Override
        @SuppressWarnings("ReferenceEquality")
        public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
            String name = method.getName();
            if (name.equals("equals")) {
                return proxy == arguments[0];
            }
            if ((name.equals("get") || name.equals("getFromCache")) && isLoading.getAsBoolean()) {
                return null;
            }
            Object result = AopUtils.invokeJoinpointUsingReflection(target, method, arguments);
            Class<?> type = method.getReturnType();
            boolean leadsToData = type == DomainDataRegion.class
                    || type == QueryResultsRegion.class
                    || CachedDomainDataAccess.class.isAssignableFrom(type);
            return leadsToData && result != null ? new Bypass(result, isLoading).proxy() : result;
        }
    }
}
