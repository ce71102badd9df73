package odradek.junit;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A temporary Kafka-compatible broker or cluster on free loopback ports.
 *
 * <p>With {@code @RegisterExtension}, a static field provides one broker for the class, and an instance field
 * one for each test. Otherwise, call {@link #start} and {@link #close}. Methods are thread-safe and throw
 * {@link OdradekException} on failure.
 */
public final class Odradek
        implements AutoCloseable, BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private record Running(FixtureProcess process, JsonObject info) {}

    private final List<Map<String, ?>> topics = new ArrayList<>();
    private final Map<String, String> settings = new HashMap<>();
    private final Map<String, Object> options = new HashMap<>(Map.of("topics", topics, "settings", settings));
    /** The classes and tests that use a broker started by JUnit. The last one to finish closes it. */
    private final Set<String> users = new HashSet<>();
    private Duration timeout = Duration.ofMinutes(1);
    private volatile Running running;

    /** Describes a single broker without topics. Does not start it. */
    public Odradek() {}

    /** Creates topics with the broker's defaults at startup. */
    public Odradek withTopics(String... names) {
        return configure(() -> List.of(names).forEach(name -> topics.add(Map.of("name", name))));
    }

    /** Creates a topic at startup, with configs such as {@code cleanup.policy}. */
    public Odradek withTopic(String name, int partitions, Map<String, String> configs) {
        return configure(() -> topics.add(topicParams(name, partitions, configs)));
    }

    /** Sets a Kafka broker config. */
    public Odradek withSetting(String name, Object value) {
        return configure(() -> settings.put(name, value.toString()));
    }

    /** Starts a cluster whose nodes, numbered from 1, can be stopped and restarted. */
    public Odradek withNodes(int count) {
        return configure(() -> options.put("nodes", count));
    }

    /** Serves a schema registry. */
    public Odradek withSchemaRegistry() {
        return configure(() -> options.put("schemaRegistry", true));
    }

    /** Serves the console and the HTTP API. */
    public Odradek withConsole() {
        return configure(() -> options.put("console", true));
    }

    /** Limits startup and each later call. The default is one minute. */
    public Odradek withTimeout(Duration timeout) {
        return configure(() -> this.timeout = timeout);
    }

    /** Starts the broker unless it is running, and waits until the topics exist. */
    public synchronized Odradek start() {
        if (running != null) {
            return this;
        }
        FixtureProcess process;
        try {
            process = FixtureProcess.launch(Executable.find(), timeout);
        } catch (IOException e) {
            throw new OdradekException("LAUNCH_FAILED", e.getMessage(), e);
        }
        try {
            running = new Running(process, process.start(options));
        } catch (RuntimeException e) {
            process.close();
            throw e;
        }
        return this;
    }

    /** Returns the value for a client's {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return running().info().get("bootstrapServers").getAsString();
    }

    /** Returns the registry's URL. Requires {@link #withSchemaRegistry}. */
    public String schemaRegistryUrl() {
        return url("schemaRegistryUrl", "withSchemaRegistry()");
    }

    /** Returns the URL of the console and HTTP API. Requires {@link #withConsole}. */
    public String consoleUrl() {
        return url("consoleUrl", "withConsole()");
    }

    /** Returns the temporary directory that {@link #close} deletes. */
    public Path dataDirectory() {
        return Path.of(running().info().get("dataDirectory").getAsString());
    }

    /** Creates a topic with the broker's defaults. It must not exist yet. */
    public void createTopic(String name) {
        call("createTopic", Map.of("name", name));
    }

    /** Creates a topic with configs such as {@code cleanup.policy}. It must not exist yet. */
    public void createTopic(String name, int partitions, Map<String, String> configs) {
        call("createTopic", topicParams(name, partitions, configs));
    }

    /** Produces a record without a key and waits for its acknowledgment. */
    public ProducedRecord produce(String topic, String value) {
        return produce(topic, new Message().value(value));
    }

    /** Produces a record and waits for its acknowledgment. */
    public ProducedRecord produce(String topic, Message message) {
        JsonObject result = call("produce", message.toParams(topic));
        return new ProducedRecord(result.get("partition").getAsInt(), result.get("offset").getAsLong());
    }

    /** Returns the topic's committed records, sorted by partition and offset. */
    public List<TopicRecord> records(String topic) {
        var records = new ArrayList<TopicRecord>();
        for (JsonElement record : call("records", Map.of("topic", topic)).getAsJsonArray("records")) {
            records.add(TopicRecord.fromJson(record.getAsJsonObject()));
        }
        return records;
    }

    /** Injects a fault into the next requests of an API such as {@code Produce}. */
    public PendingFault failNext(String api, Fault fault) {
        int id = call("failNext", fault.toParams(api)).get("faultId").getAsInt();
        return new PendingFault(running().process(), id);
    }

    /** Cancels all pending faults. */
    public void clearFaults() {
        call("clearFaults", Map.of());
    }

    /** Shuts nodes down gracefully. Requires {@link #withNodes}. */
    public void stopNodes(int... nodeIds) {
        call("stopNodes", nodeParams(nodeIds));
    }

    /** Crashes nodes: drops their connections and flushes nothing. Requires {@link #withNodes}. */
    public void killNodes(int... nodeIds) {
        call("killNodes", nodeParams(nodeIds));
    }

    /** Restarts nodes with their ports and data, and waits until they serve clients. */
    public void startNodes(int... nodeIds) {
        call("startNodes", nodeParams(nodeIds));
    }

    /** Stops the broker, if it is running, and deletes its data. Fails if it has crashed. */
    @Override
    public synchronized void close() {
        Running closing = running;
        running = null;
        if (closing != null) {
            closing.process().close();
        }
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        acquire(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        acquire(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        release(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        release(context);
    }

    private synchronized void acquire(ExtensionContext context) {
        boolean startedManually = running != null && users.isEmpty();
        if (!startedManually) {
            start();
            users.add(context.getUniqueId());
        }
    }

    private synchronized void release(ExtensionContext context) {
        if (users.remove(context.getUniqueId()) && users.isEmpty()) {
            close();
        }
    }

    private synchronized Odradek configure(Runnable change) {
        if (running != null) {
            throw new IllegalStateException("options cannot be changed while the broker is running");
        }
        change.run();
        return this;
    }

    private JsonObject call(String method, Map<String, ?> params) {
        return running().process().call(method, params);
    }

    private Running running() {
        Running current = running;
        if (current == null) {
            throw new OdradekException(
                    "CLOSED", "the broker is not running; use @RegisterExtension or start()");
        }
        return current;
    }

    private String url(String field, String option) {
        JsonElement url = running().info().get(field);
        if (url.isJsonNull()) {
            throw new OdradekException("NOT_ENABLED", "call " + option + " before startup to use this URL");
        }
        return url.getAsString();
    }

    private static Map<String, ?> nodeParams(int[] nodeIds) {
        return Map.of("nodeIds", Arrays.stream(nodeIds).boxed().toList());
    }

    private static Map<String, ?> topicParams(String name, int partitions, Map<String, String> configs) {
        return Map.of("name", name, "partitions", partitions, "configs", Map.copyOf(configs));
    }
}
