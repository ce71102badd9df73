package example;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A broker process on a free port. */
record OdradekBroker(Process process, String bootstrapServers) {
    private static final Pattern READY = Pattern.compile("\"connectTo\":\"([^\"]+)\".*\"event\":\"node\\.ready\"");

    static OdradekBroker start(Path dataDirectory) throws IOException {
        String program = System.getenv().getOrDefault("ODRADEK", "odradek");
        Process process = new ProcessBuilder(
                program, "start", "--port", "0", "--log-format", "json", "--data-dir", dataDirectory.toString())
            .redirectErrorStream(true)
            .start();
        BufferedReader log = process.inputReader(StandardCharsets.UTF_8);
        StringBuilder output = new StringBuilder();
        for (String line; (line = log.readLine()) != null; output.append(line).append('\n')) {
            Matcher ready = READY.matcher(line);
            if (!ready.find()) continue;
            // Keep reading the log, or the pipe would fill up.
            Thread reader = new Thread(() -> log.lines().forEach(ignored -> {}));
            reader.setDaemon(true);
            reader.start();
            return new OdradekBroker(process, ready.group(1));
        }
        throw new IOException("Odradek exited during startup:\n" + output);
    }

    void stop() throws InterruptedException {
        // Unlike Process.destroy, this leaves the log open for the reader.
        process.toHandle().destroy();
        process.waitFor();
    }
}
