package io.penstock.host;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;

/** Unit is a connector or a task from its start to its stop. It has a thread of its own, as it would in Kafka Connect. */
abstract class Unit {
    record Setup(int id, Channel channel, PluginLoader loader, Map<String, String> config) {}

    final ExecutorService thread;
    final PluginLoader loader;
    final Map<String, String> config;

    private final Setup setup;
    private volatile Thread currentThread;
    private Metrics metrics; // null until the connector asks for it
    private PluginMetrics pluginMetrics;

    Unit(Setup setup, String threadName) {
        this.setup = setup;
        loader = setup.loader();
        config = setup.config();
        thread = Executors.newSingleThreadExecutor(work -> {
            currentThread = new Thread(work, threadName + "-" + setup.id());
            currentThread.setContextClassLoader(loader);
            return currentThread;
        });
    }

    /** Answers any call but stop and stack. The first one is start. */
    abstract Reply answer(Request request) throws Exception;

    /** Stops the connector or task, also if its start has failed. It is not called in the unit's own thread. */
    abstract void stop() throws Exception;

    boolean usesOwnThreadFor(String call) {
        return true;
    }

    final void sendEvent(Map<String, ?> event) {
        setup.channel().sendEvent(setup.id(), event);
    }

    /** Returns where the unit's thread is, for somebody who wants to know why it does not stop. */
    final String stack() {
        return Arrays.stream(currentThread.getStackTrace()).limit(12).map(Object::toString).collect(Collectors.joining(" < "));
    }

    /** Returns a place for the connector's metrics. Nobody reads them. */
    final synchronized PluginMetrics metrics() {
        if (metrics == null) {
            metrics = new Metrics();
            pluginMetrics = new PluginMetricsImpl(metrics, Map.of());
        }
        return pluginMetrics;
    }

    final synchronized void release() {
        thread.shutdown();
        if (metrics != null) {
            metrics.close();
        }
    }

    /** Waits for work in the unit's thread, and throws what it has thrown. */
    static void await(Future<?> work) throws Exception {
        try {
            work.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }
}
