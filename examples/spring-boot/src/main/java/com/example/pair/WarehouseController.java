package com.example.pair;

import com.example.shop.Prices;
import java.math.BigDecimal;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RestController;

/** Pages that share the database's pool: one without Redis, and transactions that evict while they hold their connection. */
@RestController
class WarehouseController {

    /** With Lockstep's recommended settings, its cache is a database cache. */
    static class Shelves {

        private final JdbcClient database;

        Shelves(JdbcClient database) {
            this.database = database;
        }

        @Cacheable("shelves")
        public int quantity(String product) {
            return database.sql("select quantity from shelf where product = ?")
                    .param(product)
                    .query(Integer.class)
                    .single();
        }

        @Transactional
        @CacheEvict("shelves")
        public void refill(String product) {
            database.sql("update shelf set quantity = quantity + 1 where product = ?")
                    .param(product)
                    .update();
        }
    }

    private final JdbcClient database;
    private final TransactionTemplate transactions;
    private final Prices prices;
    private final Shelves shelves;

    WarehouseController(JdbcClient database, TransactionTemplate transactions, Prices prices, Shelves shelves) {
        this.database = database;
        this.transactions = transactions;
        this.prices = prices;
        this.shelves = shelves;
    }

    @GetMapping("/shelves")
    long total() {
        return database.sql("select sum(quantity) from shelf").query(Long.class).single();
    }

    @GetMapping("/shelves/{product}")
    int quantity(@PathVariable String product) {
        return shelves.quantity(product);
    }

    @PutMapping("/shelves/{product}")
    int refill(@PathVariable String product) {
        transactions.executeWithoutResult(status -> shelves.refill(product));
        return shelves.quantity(product);
    }

    @PutMapping("/prices/{product}")
    String reprice(@PathVariable String product) {
        transactions.executeWithoutResult(status -> prices.change(product, BigDecimal.TEN));
        return String.valueOf(prices.of(product));
    }
}
