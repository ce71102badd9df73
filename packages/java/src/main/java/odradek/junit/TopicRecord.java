package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;

/** A record read from a topic. The key and the value may be null. Bytes are compared by content. */
public record TopicRecord(
        String topic,
        int partition,
        long offset,
        Instant timestamp,
        byte[] key,
        byte[] value,
        List<Header> headers) {

    /** A record header. The value may be null. */
    public record Header(String key, byte[] value) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Header that && key.equals(that.key) && Arrays.equals(value, that.value);
        }

        @Override
        public int hashCode() {
            return 31 * key.hashCode() + Arrays.hashCode(value);
        }

        @Override
        public String toString() {
            return key + "=" + utf8(value);
        }
    }

    /** Returns the key decoded as UTF-8, or null. */
    public String keyAsString() {
        return utf8(key);
    }

    /** Returns the value decoded as UTF-8, or null for a tombstone. */
    public String valueAsString() {
        return utf8(value);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof TopicRecord that && Arrays.deepEquals(components(), that.components());
    }

    @Override
    public int hashCode() {
        return Arrays.deepHashCode(components());
    }

    @Override
    public String toString() {
        return "%s-%d@%d[timestamp=%s, key=%s, value=%s, headers=%s]"
                .formatted(topic, partition, offset, timestamp, utf8(key), utf8(value), headers);
    }

    static TopicRecord fromJson(JsonObject json) {
        var headers = new ArrayList<Header>();
        for (JsonElement element : json.getAsJsonArray("headers")) {
            JsonObject header = element.getAsJsonObject();
            headers.add(new Header(header.get("key").getAsString(), bytes(header.get("value"))));
        }
        return new TopicRecord(
                json.get("topic").getAsString(),
                json.get("partition").getAsInt(),
                json.get("offset").getAsLong(),
                Instant.ofEpochMilli(json.get("timestamp").getAsLong()),
                bytes(json.get("key")),
                bytes(json.get("value")),
                List.copyOf(headers));
    }

    private Object[] components() {
        return new Object[] {topic, partition, offset, timestamp, key, value, headers};
    }

    private static String utf8(byte[] bytes) {
        return bytes == null ? null : new String(bytes, UTF_8);
    }

    private static byte[] bytes(JsonElement base64) {
        return base64.isJsonNull() ? null : Base64.getDecoder().decode(base64.getAsString());
    }
}
