package com.example;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Transactional;

/** What is in a database, with a cache beside it. */
@Component
public class Catalogue {

    @Entity
    public static class Product {

        @Id
        int id;

        int price;
    }

    @PersistenceContext
    private EntityManager entities;

    @Cacheable("catalogue")
    public int price(int id) {
        Product product = entities.find(Product.class, id);
        return product == null ? 0 : product.price;
    }

    @CacheEvict(cacheNames = "catalogue", key = "#id")
    @Transactional
    public void change(int id, int price) {
        Product product = new Product();
        product.id = id;
        product.price = price;
        entities.merge(product);
    }
}
