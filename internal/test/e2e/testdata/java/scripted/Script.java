package scripted;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.xerial.snappy.Snappy;

/** Script has what the connectors of the tests share: a journal of their calls, and ways to misbehave. */
record Script(Map<String, String> config) {
    static final ConfigDef KEYS = new ConfigDef()
        .define("journal", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "The file for the calls.")
        .define("count", ConfigDef.Type.INT, 3, ConfigDef.Range.atLeast(1), ConfigDef.Importance.LOW, "Of records.")
        .define("pin", ConfigDef.Type.PASSWORD, null, ConfigDef.Importance.LOW, "A secret.");

    void note(String line) {
        try {
            Files.writeString(Path.of(config.get("journal")), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Does what the key with this name says. */
    void misbehave(String key) {
        switch (config.getOrDefault(key, "")) {
            case "exit" -> System.exit(0);
            case "native" -> System.loadLibrary("nowhere");
            case "missing" -> new Missing();
            case "leak" -> throw new IllegalStateException("the pin " + config.get("pin") + " is wrong");
            case "provider" -> new AbstractConfig(new ConfigDef(), Map.of("config.providers", "d",
                "config.providers.d.class", "org.apache.kafka.common.config.provider.DirectoryConfigProvider"));
            case "crash" -> crash();
            case "restricted" -> useRestrictedMethods();
            case "hang" -> {
                while (true) {
                    LockSupport.park();
                }
            }
            case "heap" -> {
                for (List<byte[]> all = new ArrayList<>(); ; ) {
                    all.add(new byte[1 << 20]);
                }
            }
            default -> {}
        }
    }

    /** Uses a native codec and sun.misc.Unsafe, as Kafka's clients and many drivers do. */
    private static void useRestrictedMethods() {
        Snappy.maxCompressedLength(1);
        callUnsafe("freeMemory", new Class<?>[] {long.class}, 0L);
    }

    private static void crash() {
        callUnsafe("putAddress", new Class<?>[] {long.class, long.class}, 0L, 0L);
    }

    private static void callUnsafe(String method, Class<?>[] types, Object... arguments) {
        try {
            Field field = Class.forName("sun.misc.Unsafe").getDeclaredField("theUnsafe");
            field.setAccessible(true);
            Object unsafe = field.get(null);
            unsafe.getClass().getMethod(method, types).invoke(unsafe, arguments);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The tests leave this class out of the jar. */
    static final class Missing {}
}
