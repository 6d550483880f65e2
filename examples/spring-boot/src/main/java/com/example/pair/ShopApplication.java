package com.example.pair;

import com.example.shop.Shop;
import jakarta.servlet.Filter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletResponse;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.session.SessionIdGenerator;

/**
 * The shop with more uses of Redis. It prints its port once it has started.
 *
 * <p>Every key has a number as its hash tag, so that the same request goes to the same shard in each application.
 */
@Configuration(proxyBeanMethods = false)
@Import({StockController.class, OrderController.class, WarehouseController.class, WarehouseController.Shelves.class})
public class ShopApplication {

    /** How many products and sessions there are. */
    static final int ITEMS = 24;

    public static void main(String... arguments) {
        var context = SpringApplication.run(new Class<?>[] {Shop.class, ShopApplication.class}, arguments);
        System.out.println("port " + context.getEnvironment().getRequiredProperty("local.server.port"));
    }

    @Bean
    ApplicationRunner products(JdbcClient database) {
        return arguments -> {
            database.sql("insert into product (id, amount) select '{' || n || '}', 1 from generate_series(0, ?) n")
                    .param(ITEMS - 1)
                    .update();
            database.sql("create table shelf as select id as product, 1 as quantity from product")
                    .update();
        };
    }

    @Bean
    SessionIdGenerator sessionIds() {
        AtomicInteger sessions = new AtomicInteger();
        return () -> "{" + sessions.getAndIncrement() + "}" + UUID.randomUUID();
    }

    /** Answers a failed request with the names of its exception and of the causes. */
    @Bean
    FilterRegistrationBean<Filter> failures() {
        FilterRegistrationBean<Filter> filter = new FilterRegistrationBean<>((request, response, chain) -> {
            try {
                chain.doFilter(request, response);
            } catch (ServletException | RuntimeException e) {
                response.reset();
                ((HttpServletResponse) response).setStatus(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
                for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                    response.getWriter().print(cause.getClass().getSimpleName() + " ");
                }
            }
        });
        filter.setOrder(Ordered.HIGHEST_PRECEDENCE);
        return filter;
    }
}
