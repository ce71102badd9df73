package odradek.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** An immutable description of a fault for {@link Odradek#failNext}. */
public final class Fault {
    private final Map<String, Object> params;

    private Fault(Map<String, Object> params) {
        this.params = params;
    }

    /** Fails the request with a Kafka error such as {@code NOT_LEADER_OR_FOLLOWER}. */
    public static Fault error(String name) {
        return new Fault(Map.of("error", name));
    }

    /** Closes the connection without processing the request. */
    public static Fault disconnectBefore() {
        return new Fault(Map.of("disconnect", "before"));
    }

    /** Processes the request, then closes the connection without responding. */
    public static Fault disconnectAfter() {
        return new Fault(Map.of("disconnect", "after"));
    }

    /** Delays the request, then processes it normally. */
    public static Fault delay(Duration delay) {
        return new Fault(Map.of()).delayedBy(delay);
    }

    /** Delays the error or disconnect. */
    public Fault delayedBy(Duration delay) {
        return with("delayMs", delay.toMillis());
    }

    /** Affects this many requests instead of one. */
    public Fault times(int count) {
        return with("times", count);
    }

    /** Affects only requests that refer to this topic. */
    public Fault topic(String topic) {
        return with("topic", topic);
    }

    /** Affects only clients with this {@code client.id}. */
    public Fault clientId(String clientId) {
        return with("clientId", clientId);
    }

    Map<String, Object> toParams(String api) {
        return with("api", api).params;
    }

    private Fault with(String name, Object value) {
        var copy = new HashMap<>(params);
        copy.put(name, value);
        return new Fault(copy);
    }
}
