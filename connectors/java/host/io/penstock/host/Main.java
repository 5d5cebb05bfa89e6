package io.penstock.host;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

/** Main reads requests, and passes each to the thread that answers it. Its argument is the folder with the jars. */
public final class Main {
    private static final int EXIT_BY_CONNECTOR = 70;

    private final Channel channel = new Channel();
    private final Map<Integer, Unit> units = new ConcurrentHashMap<>();
    private final Executor otherThreads = Executors.newCachedThreadPool();
    private final PluginLoader loader;

    private Main(PluginLoader loader) {
        this.loader = loader;
    }

    public static void main(String[] args) {
        System.setIn(InputStream.nullInputStream()); // the real one is the channel
        JsonLogger.captureStandardStreams();
        Runtime.getRuntime().addShutdownHook(new Thread(Main::explainExit));

        int status = 0;
        try {
            new Main(new PluginLoader(Path.of(args[0]))).serve();
        } catch (Throwable e) {
            JsonLogger.STDERR.println(Failure.of(e).message());
            status = 1;
        }
        Runtime.getRuntime().halt(status); // threads and shutdown hooks of the connector must not keep the process
    }

    /** Returns when the Go half has gone. */
    private void serve() throws IOException {
        for (Request request = channel.receive(); request != null; request = channel.receive()) {
            dispatch(request);
        }
    }

    private void dispatch(Request request) {
        if (request.unit() == 0) {
            otherThreads.execute(() -> answer(request, () -> Connectors.answer(loader, request)));
            return;
        }

        if (request.call().equals("start")) {
            units.put(request.unit(), newUnit(request));
        }
        Unit unit = units.get(request.unit());
        if (unit == null) {
            channel.fail(request, Failure.of(new IllegalStateException("the task was stopped")));
            return;
        }

        if (request.call().equals("stack")) {
            answer(request, () -> Reply.of("stack", unit.stack()));
        } else if (request.call().equals("stop")) {
            otherThreads.execute(() -> answer(request, () -> stop(request.unit())));
        } else {
            Executor executor = unit.usesOwnThreadFor(request.call()) ? unit.thread : otherThreads;
            executor.execute(() -> answer(request, () -> unit.answer(request)));
        }
    }

    private Unit newUnit(Request request) {
        Unit.Setup setup = new Unit.Setup(request.unit(), channel, loader, request.config());
        return switch (request.text("kind")) {
            case "source" -> new SourceUnit(setup);
            case "sink" -> new SinkUnit(setup);
            case "connector" -> new ConnectorUnit(setup);
            default -> throw new IllegalArgumentException("there is no kind " + request.text("kind"));
        };
    }

    private Reply stop(int id) throws Exception {
        Unit unit = units.get(id);
        try {
            unit.stop();
            return Reply.EMPTY;
        } finally {
            units.remove(id);
            unit.release();
        }
    }

    private void answer(Request request, Callable<Reply> call) {
        Thread.currentThread().setContextClassLoader(loader);
        try {
            channel.reply(request, call.call());
        } catch (Throwable e) {
            channel.fail(request, Failure.of(e));
        }
    }

    /** Says who has called System.exit, and ends the process before another shutdown hook can hang. */
    private static void explainExit() {
        for (StackTraceElement[] stack : Thread.getAllStackTraces().values()) {
            for (int i = 0; i + 1 < stack.length; i++) {
                if (isExit(stack[i]) && !isExit(stack[i + 1])) {
                    JsonLogger.STDERR.println("the connector called System.exit at " + stack[i + 1]);
                    Runtime.getRuntime().halt(EXIT_BY_CONNECTOR);
                }
            }
        }
    }

    private static boolean isExit(StackTraceElement frame) {
        return frame.getClassName().startsWith("java.lang.") && frame.getMethodName().equals("exit");
    }
}
