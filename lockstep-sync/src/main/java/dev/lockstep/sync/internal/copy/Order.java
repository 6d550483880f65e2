package dev.lockstep.sync.internal.copy;

import java.time.Duration;
import java.util.Properties;

/**
 * An order to cut over, as it stands in the target. Immutable.
 *
 * @param id tells it from other orders
 * @param addressee the process that held the target's lease when the order was given. No other one may carry it out.
 * @param isCalledOff whether the sender has withdrawn it
 * @param call what member 0 asks another member for; only such an order has more than the first one
 */
public record Order(String id, String addressee, Terms terms, boolean isCalledOff, Call call) {

    /** What the user has chosen. The setters of {@code CutOverOrder} explain each. */
    public record Terms(Duration hold, boolean mayPause, boolean comparesPaused, Duration quiet) {}

    Order addressedTo(String owner) {
        return new Order(id, owner, terms, isCalledOff, call);
    }

    Order calledOff() {
        return new Order(id, addressee, terms, true, call);
    }

    Order asking(Call next) {
        return new Order(id, addressee, terms, isCalledOff, next);
    }

    Properties toFields() {
        Properties fields = new Properties();
        fields.setProperty("id", id);
        fields.setProperty("addressee", addressee);
        fields.setProperty("hold", terms.hold.toString());
        fields.setProperty("may-pause", Boolean.toString(terms.mayPause));
        fields.setProperty("compares-paused", Boolean.toString(terms.comparesPaused));
        fields.setProperty("quiet", terms.quiet.toString());
        fields.setProperty("called-off", Boolean.toString(isCalledOff));
        call.addTo(fields);
        return fields;
    }

    /** @throws RuntimeException if the fields are not those of {@link #toFields} */
    static Order of(Properties fields) {
        return new Order(
                fields.getProperty("id", ""),
                fields.getProperty("addressee", ""),
                new Terms(
                        Duration.parse(fields.getProperty("hold", "")),
                        Boolean.parseBoolean(fields.getProperty("may-pause")),
                        Boolean.parseBoolean(fields.getProperty("compares-paused")),
                        Duration.parse(fields.getProperty("quiet", ""))),
                Boolean.parseBoolean(fields.getProperty("called-off")),
                Call.of(fields));
    }
}
