package dev.lockstep.examples;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.ReadThrough;
import io.zonky.test.db.postgres.embedded.EmbeddedPostgres;
import java.io.IOException;
import java.io.PrintStream;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** A price changes in the database while the primary of Redis dies, and every reader gets the new price at once. */
public final class PriceChange {

    private PriceChange() {}

    static void run(CachedDatabase shop, DataSource database, LocalServer primary, PrintStream out)
            throws SQLException {
        // [readme]
        ReadThrough<Integer, Integer> prices = shop.cache("prices", PriceChange::load, CacheSpec.json(Integer.class));
        out.println(prices.get(17)); // 100: loaded from the database, and kept in Redis
        try (Connection transaction = database.getConnection()) {
            transaction.setAutoCommit(false);
            setPrice(transaction, 17, 80);
            primary.kill(); // the worst moment for Redis to fail over
            prices.changing(transaction, 17); // the last thing before the commit
            transaction.commit();
        }
        out.println(prices.get(17)); // 80, for every reader in every process
        // [/readme]
    }

    /** Starts PostgreSQL, and Redis with two replicas and three sentinels, on free ports of this machine. */
    public static void main(String[] args) throws IOException, SQLException {
        try (EmbeddedPostgres postgres = EmbeddedPostgres.start();
                LocalDeployment servers = LocalRedis.sentinel().start();
                Lockstep redis = Lockstep.connect(servers.uri())) {
            DataSource database = postgres.getPostgresDatabase();
            createTables(database);
            try (CachedDatabase shop = CachedDatabase.of(redis, database)) {
                run(shop, database, servers.primary(), System.out);
            }
        }
    }

    static void createTables(DataSource database) throws SQLException {
        try (Connection connection = database.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(CachedDatabase.migration(database));
            statement.execute("create table product (id int primary key, price int not null)");
            statement.execute("insert into product values (17, 100)");
        }
    }

    // [readme]
    static @Nullable Integer load(Connection database, Integer product) throws SQLException {
        try (PreparedStatement query = database.prepareStatement("select price from product where id = ?")) {
            query.setInt(1, product);
            ResultSet row = query.executeQuery();
            return row.next() ? row.getInt("price") : null;
        }
    }
    // [/readme]

    static void setPrice(Connection transaction, int product, int price) throws SQLException {
        try (PreparedStatement update = transaction.prepareStatement("update product set price = ? where id = ?")) {
            update.setInt(1, price);
            update.setInt(2, product);
            update.executeUpdate();
        }
    }
}
