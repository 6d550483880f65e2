package dev.lockstep.spring.entities;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Table;
import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.Serial;
import java.io.Serializable;
import java.util.List;
import org.hibernate.annotations.Cache;
import org.hibernate.annotations.CacheConcurrencyStrategy;
import org.hibernate.annotations.NaturalId;
import org.hibernate.annotations.NaturalIdCache;
import org.springframework.data.domain.Page;
import org.springframework.data.domain.Pageable;
import org.springframework.data.jpa.repository.JpaRepository;

/** Entities with a second-level cache. They have their own package, since other tests scan theirs. */
public final class Catalog {

    private Catalog() {}

    @Entity(name = "Item")
    @Table(name = "product")
    @Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
    @NaturalIdCache
    public static class Item {
        @Id
        public int id;

        @NaturalId
        public String code;

        public int price;

        @OneToMany(mappedBy = "item")
        @Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
        public List<Review> reviews;
    }

    @Entity(name = "Review")
    @Table(name = "review")
    @Cache(usage = CacheConcurrencyStrategy.READ_WRITE)
    public static class Review {
        @Id
        public int id;

        @ManyToOne(fetch = FetchType.EAGER)
        public Item item;
    }

    public interface Items extends JpaRepository<Item, Integer> {
        Page<Item> findByCodeContainingIgnoreCaseOrderByPrice(String part, Pageable page);

        boolean existsByCode(String code);
    }

    /** Loads the item's reviews only when it is serialized. */
    public static final class ReviewCount implements Serializable {
        @Serial
        private static final long serialVersionUID = 1;

        private final transient Item item;
        private int count;

        public ReviewCount(Item item) {
            this.item = item;
        }

        public int get() {
            return item == null ? count : item.reviews.size();
        }

        @Serial
        private void writeObject(ObjectOutputStream out) throws IOException {
            count = get();
            out.defaultWriteObject();
        }
    }
}
