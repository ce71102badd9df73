package odradek.junit;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;
import java.util.Map;

/** Locates the broker's executable, extracting it from the jar to the user's cache on first use. */
final class Executable {
    /** {@code loader} is glibc's dynamic loader, which musl systems lack. */
    private record Bundled(String sha256, long sizeBytes, String loader) {}

    /** By platform. tools/release/jar.ts fills it in, because reading a resource would delay startup. */
    private static final Map<String, Bundled> BUNDLED = Map.of();
    private static final String PARTIAL_SUFFIX = ".partial";

    private Executable() {}

    static String find() throws IOException {
        String override = System.getenv("ODRADEK");
        if (override != null && !override.isEmpty()) {
            return override;
        }
        String os = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        return bundled(os + "-" + System.getProperty("os.arch")).toString();
    }

    static synchronized Path bundled(String platform) throws IOException {
        Bundled bundled = BUNDLED.get(platform);
        if (bundled == null || !Files.exists(Path.of(bundled.loader()))) {
            throw new IOException("this jar has no executable for " + platform + ", or glibc is missing; "
                    + "install Odradek's npm package and set ODRADEK to its odradek command");
        }
        Path path = cacheDirectory().resolve(bundled.sha256()).resolve("odradek");
        try {
            if (!isComplete(path, bundled)) {
                extract(platform + "/odradek", path);
            }
        } catch (IOException e) {
            // A process that finishes first deletes this one's partial file.
            if (!isComplete(path, bundled)) {
                throw new IOException(
                        "cannot extract the executable; set XDG_CACHE_HOME to another directory: " + e, e);
            }
        }
        return path;
    }

    /** Also detects a file that was truncated, for example while a CI cache was restored. */
    private static boolean isComplete(Path path, Bundled bundled) {
        return path.toFile().length() == bundled.sizeBytes() && Files.isExecutable(path);
    }

    private static Path cacheDirectory() {
        // user.home is "?" in a container whose user has no passwd entry.
        String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home"));
        Path configured = Path.of(System.getenv().getOrDefault("XDG_CACHE_HOME", ""));
        Path cache = configured.isAbsolute() ? configured : Path.of(home, ".cache");
        return cache.resolve("odradek/executables");
    }

    /** Renames the executable into place, so that concurrent processes never run an incomplete file. */
    private static void extract(String resource, Path path) throws IOException {
        var ownerOnly = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
        Path directory = Files.createDirectories(path.getParent(), ownerOnly);
        Path partial = Files.createTempFile(directory, "", PARTIAL_SUFFIX, ownerOnly);
        try {
            try (var content = Executable.class.getResourceAsStream(resource);
                    var file = FileChannel.open(partial, StandardOpenOption.WRITE)) {
                content.transferTo(Channels.newOutputStream(file));
                file.force(true);
            }
            Files.move(partial, path, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(partial);
        }
        // A runner that was killed during extraction leaves its file behind.
        try (var leftovers = Files.newDirectoryStream(directory, "*" + PARTIAL_SUFFIX)) {
            for (Path leftover : leftovers) {
                Files.deleteIfExists(leftover);
            }
        }
    }
}
