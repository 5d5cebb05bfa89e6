package io.penstock.host;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import org.slf4j.event.Level;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.MarkerIgnoringBase;
import org.slf4j.helpers.MessageFormatter;

/** JsonLogger writes each event as a line of JSON to stderr, from where it gets into the worker's log. */
public final class JsonLogger extends MarkerIgnoringBase {
    private static final long serialVersionUID = 1;
    private static final int MAX_PRINTED_LINE = 8000;
    private static final Level LEVEL = Level.valueOf(System.getProperty("penstock.log.level").toUpperCase(Locale.ROOT));

    /** The real stderr. Lines on it that are not JSON appear in the connector's status if the process ends. */
    static final PrintStream STDERR = System.err;

    private final int lowestLevel;

    public JsonLogger(String name) {
        this.name = name;

        // At the level info, each Kafka client logs hundreds of lines of settings.
        boolean isOfClients = name.startsWith("org.apache.kafka.clients.") || name.startsWith("org.apache.kafka.common.");
        lowestLevel = (LEVEL == Level.INFO && isOfClients ? Level.WARN : LEVEL).toInt();
    }

    /** Sends what a connector prints to the log. */
    static void captureStandardStreams() {
        System.setOut(new JsonLogger("stdout").asStream());
        System.setErr(new JsonLogger("stderr").asStream());
    }

    private PrintStream asStream() {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        OutputStream lines = new OutputStream() {
            @Override
            public synchronized void write(int b) {
                if (b != '\n') {
                    line.write(b);
                }
                if (b == '\n' || line.size() >= MAX_PRINTED_LINE) {
                    info(line.toString(StandardCharsets.UTF_8));
                    line.reset();
                }
            }
        };
        return new PrintStream(lines, false, StandardCharsets.UTF_8);
    }

    private boolean isEnabled(Level level) {
        return level.toInt() >= lowestLevel;
    }

    private void format(Level level, String format, Object... arguments) {
        FormattingTuple formatted = MessageFormatter.arrayFormat(format, arguments);
        write(level, formatted.getMessage(), formatted.getThrowable());
    }

    private void write(Level level, String text, Throwable e) {
        Map<String, Object> event = new HashMap<>();
        event.put("level", level.name());
        event.put("msg", Failure.shortened(String.valueOf(text)));
        event.put("class", name);
        if (e != null) {
            event.put("trace", Failure.of(e).trace());
        }

        byte[] json = Json.toBytes(event);
        synchronized (STDERR) {
            STDERR.write(json, 0, json.length);
            STDERR.println();
        }
    }

    @Override public boolean isTraceEnabled() { return isEnabled(Level.TRACE); }
    @Override public void trace(String text) { trace(text, (Throwable) null); }
    @Override public void trace(String text, Throwable e) { if (isTraceEnabled()) write(Level.TRACE, text, e); }
    @Override public void trace(String format, Object a) { if (isTraceEnabled()) format(Level.TRACE, format, a); }
    @Override public void trace(String format, Object a, Object b) { if (isTraceEnabled()) format(Level.TRACE, format, a, b); }
    @Override public void trace(String format, Object... all) { if (isTraceEnabled()) format(Level.TRACE, format, all); }

    @Override public boolean isDebugEnabled() { return isEnabled(Level.DEBUG); }
    @Override public void debug(String text) { debug(text, (Throwable) null); }
    @Override public void debug(String text, Throwable e) { if (isDebugEnabled()) write(Level.DEBUG, text, e); }
    @Override public void debug(String format, Object a) { if (isDebugEnabled()) format(Level.DEBUG, format, a); }
    @Override public void debug(String format, Object a, Object b) { if (isDebugEnabled()) format(Level.DEBUG, format, a, b); }
    @Override public void debug(String format, Object... all) { if (isDebugEnabled()) format(Level.DEBUG, format, all); }

    @Override public boolean isInfoEnabled() { return isEnabled(Level.INFO); }
    @Override public void info(String text) { info(text, (Throwable) null); }
    @Override public void info(String text, Throwable e) { if (isInfoEnabled()) write(Level.INFO, text, e); }
    @Override public void info(String format, Object a) { if (isInfoEnabled()) format(Level.INFO, format, a); }
    @Override public void info(String format, Object a, Object b) { if (isInfoEnabled()) format(Level.INFO, format, a, b); }
    @Override public void info(String format, Object... all) { if (isInfoEnabled()) format(Level.INFO, format, all); }

    @Override public boolean isWarnEnabled() { return isEnabled(Level.WARN); }
    @Override public void warn(String text) { warn(text, (Throwable) null); }
    @Override public void warn(String text, Throwable e) { if (isWarnEnabled()) write(Level.WARN, text, e); }
    @Override public void warn(String format, Object a) { if (isWarnEnabled()) format(Level.WARN, format, a); }
    @Override public void warn(String format, Object a, Object b) { if (isWarnEnabled()) format(Level.WARN, format, a, b); }
    @Override public void warn(String format, Object... all) { if (isWarnEnabled()) format(Level.WARN, format, all); }

    @Override public boolean isErrorEnabled() { return isEnabled(Level.ERROR); }
    @Override public void error(String text) { error(text, (Throwable) null); }
    @Override public void error(String text, Throwable e) { if (isErrorEnabled()) write(Level.ERROR, text, e); }
    @Override public void error(String format, Object a) { if (isErrorEnabled()) format(Level.ERROR, format, a); }
    @Override public void error(String format, Object a, Object b) { if (isErrorEnabled()) format(Level.ERROR, format, a, b); }
    @Override public void error(String format, Object... all) { if (isErrorEnabled()) format(Level.ERROR, format, all); }
}
