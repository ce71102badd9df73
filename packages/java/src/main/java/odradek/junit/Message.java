package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds a record for {@link Odradek#produce}. Strings are encoded as UTF-8. */
public final class Message {
    private final Map<String, Object> fields = new HashMap<>();
    private final List<Map<String, String>> headers = new ArrayList<>();

    /** Creates a tombstone without a key. */
    public Message() {}

    public Message key(String key) {
        return key(utf8(key));
    }

    public Message key(byte[] key) {
        return set("key", base64(key));
    }

    public Message value(String value) {
        return value(utf8(value));
    }

    public Message value(byte[] value) {
        return set("value", base64(value));
    }

    /** Appends a header. Keys may repeat, and the value may be null. */
    public Message header(String key, byte[] value) {
        headers.add(value == null ? Map.of("key", key) : Map.of("key", key, "value", base64(value)));
        return this;
    }

    /** Overrides the choice of Kafka's default partitioner. */
    public Message partition(int partition) {
        return set("partition", partition);
    }

    /** Overrides the default, which is the current time. */
    public Message timestamp(Instant timestamp) {
        return set("timestamp", timestamp.toEpochMilli());
    }

    Map<String, Object> toParams(String topic) {
        var params = new HashMap<>(fields);
        params.put("topic", topic);
        params.put("headers", headers);
        return params;
    }

    private Message set(String name, Object value) {
        fields.put(name, value);
        return this;
    }

    private static byte[] utf8(String text) {
        return text == null ? null : text.getBytes(UTF_8);
    }

    private static String base64(byte[] bytes) {
        return bytes == null ? null : Base64.getEncoder().encodeToString(bytes);
    }
}
