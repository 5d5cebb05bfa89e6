package io.penstock.host;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** PluginLoader loads the jars of a connector. As in Kafka Connect, they come before the host's own, except for the interfaces. */
final class PluginLoader extends URLClassLoader {
    private static final Pattern OF_HOST = Pattern.compile("(java|org\\.(slf4j|apache\\.kafka|w3c\\.dom|xml\\.sax|ietf\\.jgss)"
        + "|javax\\.(accessibility|activation|annotation|crypto|imageio|lang|management|naming|net|print|rmi|script"
        + "|security|smartcardio|sound|sql|swing|tools|transaction|xml))\\.");

    // The parts of Kafka that are plugins themselves.
    private static final Pattern OF_PLUGIN = Pattern.compile("org\\.apache\\.kafka\\.connect\\."
        + "(transforms\\.(?!Transformation$|predicates\\.Predicate$)|(json|file|mirror|converters)\\."
        + "|storage\\.(StringConverter|SimpleHeaderConverter)$)");

    private static final int MAX_DEPTH = 8;

    static {
        registerAsParallelCapable();
    }

    private final List<Path> files;

    /** The path is a jar, or a folder with jars at any depth. */
    PluginLoader(Path path) throws IOException {
        super(new URL[0], PluginLoader.class.getClassLoader());
        try (Stream<Path> all = Files.walk(path, MAX_DEPTH, FileVisitOption.FOLLOW_LINKS)) {
            files = all.filter(Files::isRegularFile).sorted().toList();
        }

        for (Path file : files) {
            if (file.toString().endsWith(".jar")) {
                addURL(file.toUri().toURL());
            }
        }
    }

    /** Makes an object of a class that has the given type. */
    <T> T newInstance(String className, Class<T> type) throws ReflectiveOperationException {
        return loadClass(className).asSubclass(type).getDeclaredConstructor().newInstance();
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (OF_HOST.matcher(name).lookingAt() && !OF_PLUGIN.matcher(name).lookingAt()) {
            return super.loadClass(name, resolve); // asks the host first
        }

        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            try {
                return loaded != null ? loaded : findClass(name);
            } catch (ClassNotFoundException e) {
                return getParent().loadClass(name);
            }
        }
    }

    @Override
    public URL getResource(String name) {
        URL own = findResource(name);
        return own != null ? own : getParent().getResource(name);
    }

    @Override
    public Enumeration<URL> getResources(String name) throws IOException {
        List<URL> all = new ArrayList<>(Collections.list(findResources(name)));
        all.addAll(Collections.list(getParent().getResources(name)));
        return Collections.enumeration(all);
    }

    @Override
    protected String findLibrary(String name) {
        String fileName = System.mapLibraryName(name);
        return files.stream().filter(file -> file.endsWith(fileName)).findFirst()
            .map(file -> file.toAbsolutePath().toString())
            .orElse(null);
    }
}
