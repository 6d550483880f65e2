package com.example.catalog;

import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** The prices of the table {@code product}, cached in Redis. */
@Service
public class Prices {

    private final JdbcClient jdbc;

    Prices(JdbcClient jdbc) {
        this.jdbc = jdbc;
    }

    /** The delay stands for a slow query. */
    @Cacheable(cacheNames = "prices", key = "#id")
    public int find(int id, int delaySeconds) {
        return jdbc.sql("select price from product, pg_sleep(?) where id = ?")
                .params(delaySeconds, id)
                .query(Integer.class)
                .single();
    }

    @CacheEvict(cacheNames = "prices", key = "#id")
    @Transactional
    public void update(int id, int price) {
        jdbc.sql("update product set price = ? where id = ?").params(price, id).update();
    }
}
