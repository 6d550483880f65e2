package com.example.pair;

/** The requests of the load. In a path, {@code #} stands for the number of an item. */
enum RequestKind {
    NO_REDIS("Page without Redis", "GET", "/about", 4),
    QUERY("Query without Redis", "GET", "/shelves", 2),
    CACHEABLE("`@Cacheable`", "GET", "/products/%7B#%7D", 4),
    DATABASE_CACHEABLE("`@Cacheable`, database cache", "GET", "/shelves/%7B#%7D", 4),
    READ("`GET`", "GET", "/description?item=#", 4),
    READ_ABSENT("`GET` of an absent key", "GET", "/discount?item=#", 4),
    SESSION("Spring Session", "PUT", "/cart/note?text=#", 2),
    RATE_LIMITER("Lua rate limiter", "POST", "/quota?item=#", 2),
    STREAM("Stream listener", "POST", "/orders", 2),
    QUEUE("Queue worker", "POST", "/mails", 2),
    TRANSACTION("Transaction", "POST", "/reservations?item=#", 2),
    EVICTION("`@CacheEvict` in a transaction", "PUT", "/prices/%7B#%7D", 2),
    DATABASE_EVICTION("`@CacheEvict` in a transaction, database cache", "PUT", "/shelves/%7B#%7D", 1),
    READ_OWN_WRITE("`GET` of a key that it keeps writing", "GET", "/quota?item=#", 2);

    final String title;
    final String method;
    final int perSecond;
    private final String path;

    RequestKind(String title, String method, String path, int perSecond) {
        this.title = title;
        this.method = method;
        this.path = path;
        this.perSecond = perSecond;
    }

    /** Only a quarter of the products change, so that the others stay cached. */
    String path(int item) {
        return path.replace("#", String.valueOf(isEviction() ? item / 4 : item));
    }

    /** Whether it sends a command that Lockstep never repeats. */
    boolean isUnsafeToRepeat() {
        return !method.equals("GET") && !isEviction();
    }

    boolean isEviction() {
        return this == EVICTION || this == DATABASE_EVICTION;
    }
}
