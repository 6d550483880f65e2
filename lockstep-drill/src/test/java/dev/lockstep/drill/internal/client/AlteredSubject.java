package dev.lockstep.drill.internal.client;

import java.util.List;
import java.util.function.UnaryOperator;

/** Plain Lettuce in sessions that do something wrong. */
final class AlteredSubject implements ClientAdapter {
    private final LettuceAdapter lettuce;
    private final String name;
    private final UnaryOperator<Session> alteration;

    AlteredSubject(Context context, String name, UnaryOperator<Session> alteration) {
        this.lettuce = new LettuceAdapter(context);
        this.name = name;
        this.alteration = alteration;
    }

    @Override
    public Session openSession(Actor actor) {
        return alteration.apply(lettuce.openSession(actor));
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public List<String> settings() {
        return lettuce.settings();
    }

    @Override
    public CallOutcome classifyFailure(RuntimeException failure) {
        return lettuce.classifyFailure(failure);
    }

    @Override
    public ClientReports reports() {
        return ClientReports.NONE; // unlike the control, it is judged on every feature
    }

    @Override
    public long readsByReplica() {
        return lettuce.readsByReplica();
    }

    @Override
    public void close() {
        lettuce.close();
    }
}
