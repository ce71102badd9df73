package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** A record read from a topic. The key and the value may be null. */
public record TopicRecord(
        int partition, long offset, Instant timestamp, byte[] key, byte[] value, List<Header> headers) {

    /** A record header. The value may be null. */
    public record Header(String key, byte[] value) {}

    /** Returns the key decoded as UTF-8, or null. */
    public String keyAsString() {
        return key == null ? null : new String(key, UTF_8);
    }

    /** Returns the value decoded as UTF-8, or null for a tombstone. */
    public String valueAsString() {
        return value == null ? null : new String(value, UTF_8);
    }

    static TopicRecord fromJson(JsonObject json) {
        var headers = new ArrayList<Header>();
        for (JsonElement element : json.getAsJsonArray("headers")) {
            JsonObject header = element.getAsJsonObject();
            headers.add(new Header(header.get("key").getAsString(), bytes(header.get("value"))));
        }
        return new TopicRecord(
                json.get("partition").getAsInt(),
                json.get("offset").getAsLong(),
                Instant.ofEpochMilli(json.get("timestamp").getAsLong()),
                bytes(json.get("key")),
                bytes(json.get("value")),
                List.copyOf(headers));
    }

    private static byte[] bytes(JsonElement base64) {
        return base64.isJsonNull() ? null : Base64.getDecoder().decode(base64.getAsString());
    }
}
