package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A running {@code odradek fixture}; see docs/reference/fixture-protocol.md. Threads do all pipe I/O, so that
 * a call can always time out.
 */
final class FixtureProcess implements AutoCloseable {
    private static final int EXIT_TIMEOUT_SECONDS = 10;
    private static final int MAX_LOG_LINES = 20;
    private static final Path SETSID = Path.of("/usr/bin/setsid");

    private final Process process;
    private final Duration timeout;
    private final Thread logReader;
    private final AtomicLong lastId = new AtomicLong();
    /** An empty element ends the input. */
    private final BlockingQueue<Optional<String>> requests = new LinkedBlockingQueue<>();
    private final Map<Long, CompletableFuture<JsonObject>> pending = new ConcurrentHashMap<>();
    private final Queue<String> logTail = new ConcurrentLinkedQueue<>();
    /** Fails when no further response can arrive. */
    private final CompletableFuture<JsonObject> exited = new CompletableFuture<>();
    /** Null until startup succeeds. */
    private Path dataDirectory;

    /** Launches the process first, so that it boots while the JVM loads the remaining classes. */
    static FixtureProcess launch(String executable, Duration timeout) throws IOException {
        var builder = new ProcessBuilder(executable, "fixture");
        // The broker must survive a signal to the runner's process group in order to delete its data.
        if (Files.isExecutable(SETSID)) {
            builder.command().add(0, SETSID.toString());
        }
        // The executable contains Node.js, which would apply options meant for the user's own programs.
        for (String name : System.getenv().keySet()) {
            if (name.startsWith("NODE_")) {
                builder.environment().remove(name);
            }
        }
        return new FixtureProcess(builder.start(), timeout);
    }

    private FixtureProcess(Process process, Duration timeout) {
        this.process = process;
        this.timeout = timeout;
        this.logReader = startThread("odradek-log", this::forwardLog);
        startThread("odradek-requests", this::writeRequests);
        startThread("odradek-responses", this::readResponses);
    }

    JsonObject start(Map<String, ?> options) {
        JsonObject result = call("start", options);
        dataDirectory = Path.of(result.get("dataDirectory").getAsString());
        return result;
    }

    JsonObject call(String method, Map<String, ?> params) {
        long id = lastId.incrementAndGet();
        String request = Json.format(Map.of("id", id, "method", method, "params", params));
        var future = new CompletableFuture<JsonObject>();
        pending.put(id, future);
        requests.add(Optional.of(request));
        try {
            var response = future.applyToEither(exited, it -> it).get(timeout.toMillis(), MILLISECONDS);
            JsonObject error = response.getAsJsonObject("error");
            if (error != null) {
                String code = error.get("code").getAsString();
                throw new OdradekException(code, error.get("message").getAsString());
            }
            return response.getAsJsonObject("result");
        } catch (ExecutionException e) {
            throw new OdradekException("CLOSED", e.getCause().getMessage(), e.getCause());
        } catch (TimeoutException e) {
            throw new OdradekException("TIMEOUT", method + " timed out after " + timeout.toMillis() + " ms");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new OdradekException("INTERRUPTED", method + " was interrupted", e);
        } finally {
            pending.remove(id);
        }
    }

    @Override
    public void close() {
        requests.add(Optional.empty());
        try {
            if (!process.waitFor(EXIT_TIMEOUT_SECONDS, SECONDS)) {
                process.destroyForcibly().waitFor();
                deleteData();
                throw new OdradekException("TIMEOUT", "odradek did not exit and was killed");
            }
            if (dataDirectory != null && process.exitValue() != 0) {
                deleteData();
                throw new OdradekException("CLOSED", describeExit());
            }
        } catch (InterruptedException e) {
            // The process still exits, because its input ends.
            Thread.currentThread().interrupt();
        }
    }

    /** A killed process cannot delete its data. */
    private void deleteData() {
        if (dataDirectory == null || !Files.exists(dataDirectory)) {
            return;
        }
        try (var paths = Files.walk(dataDirectory)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException e) {
            System.err.println("odradek: cannot delete " + dataDirectory + ": " + e);
        }
    }

    private void writeRequests() {
        try (var stdin = process.outputWriter(UTF_8)) {
            for (var request = requests.take(); request.isPresent(); request = requests.take()) {
                stdin.append(request.get()).append('\n').flush();
            }
        } catch (IOException | InterruptedException e) {
            // Without its input the process exits, which the response reader reports.
        }
    }

    private void readResponses() {
        try (var stdout = process.inputReader(UTF_8)) {
            // Loads the parser while the broker starts.
            Json.parse("{\"id\":0}");
            for (String line = stdout.readLine(); line != null; line = stdout.readLine()) {
                JsonObject response = Json.parse(line);
                var future = pending.get(response.get("id").getAsLong());
                if (future != null) {
                    future.complete(response);
                }
            }
            exited.completeExceptionally(new IOException(describeExit()));
        } catch (IOException | InterruptedException | RuntimeException e) {
            exited.completeExceptionally(new IOException("invalid response from odradek", e));
        }
    }

    private String describeExit() throws InterruptedException {
        logReader.join();
        String log = String.join("\n", logTail);
        return ("odradek exited with status " + process.waitFor() + "\n" + log).strip();
    }

    private void forwardLog() {
        try (var stderr = process.errorReader(UTF_8)) {
            for (String line = stderr.readLine(); line != null; line = stderr.readLine()) {
                System.err.println(line);
                logTail.add(line);
                if (logTail.size() > MAX_LOG_LINES) {
                    logTail.remove();
                }
            }
        } catch (IOException e) {
            logTail.add("cannot read the log: " + e);
        }
    }

    private static Thread startThread(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }
}
