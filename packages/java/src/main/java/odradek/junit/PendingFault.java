package odradek.junit;

import java.util.Map;

/** A fault injected by {@link Odradek#failNext}. */
public final class PendingFault {
    private final FixtureProcess process;
    private final int id;

    PendingFault(FixtureProcess process, int id) {
        this.process = process;
        this.id = id;
    }

    /** Returns the number of requests affected so far. */
    public int struck() {
        return process.call("faultStatus", Map.of("faultId", id)).get("struck").getAsInt();
    }

    /** Cancels the fault. */
    public void clear() {
        process.call("clearFault", Map.of("faultId", id));
    }
}
