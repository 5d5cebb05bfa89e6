package io.penstock.host;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.connect.errors.DataException;

/** Failure is an exception as the Go half gets it. The kinds are those of the plugin protocol. */
record Failure(String kind, String message, String trace, long backoffMs) {
    private static final int MAX_CAUSES = 10;
    private static final int MAX_TEXT = 8000;
    private static final Pattern CLASS_VERSION = Pattern.compile("class file version (\\d+)");

    /** TryAgain wraps a RetriableException from a method that Kafka Connect would call again. */
    static final class TryAgain extends RuntimeException {
        private static final long serialVersionUID = 1;
        private final long backoffMs;

        TryAgain(Throwable cause, long backoffMs) {
            super(cause);
            this.backoffMs = backoffMs;
        }
    }

    static Failure of(Throwable e) {
        if (e instanceof TryAgain again) {
            return new Failure("transient", messageOf(e.getCause()), "", again.backoffMs);
        }

        StringWriter trace = new StringWriter();
        e.printStackTrace(new PrintWriter(trace));
        String kind = e instanceof DataException ? "data" : e instanceof ConfigException ? "config" : "system";
        return new Failure(kind, messageOf(e), shortened(trace.toString()), 0);
    }

    Map<String, ?> toJson() {
        return Map.of("kind", kind, "message", message, "trace", trace, "backoffMs", backoffMs);
    }

    /** Returns an exception and its causes in one line, with advice if the installation is at fault. */
    private static String messageOf(Throwable e) {
        String message = "";
        String advice = "";
        for (int i = 0; e != null && i < MAX_CAUSES; i++, e = e.getCause()) {
            if (!message.contains(e.toString())) {
                message += (i == 0 ? "" : "; caused by ") + e;
            }
            if (advice.isEmpty()) {
                advice = adviceFor(e);
            }
        }
        return advice + shortened(message);
    }

    private static String adviceFor(Throwable e) {
        Matcher version = CLASS_VERSION.matcher(String.valueOf(e.getMessage()));
        if (e instanceof UnsupportedClassVersionError && version.find()) {
            int needed = Integer.parseInt(version.group(1)) - 44; // 61 is Java 17
            return "the connector needs Java " + needed + " but runs on Java " + Runtime.version().feature()
                + ", so set the worker's java.home to a newer one: ";
        }
        if (e instanceof ClassNotFoundException) {
            return "a class is missing, so put the jar that has it into the connector's folder: ";
        }
        if (e instanceof UnsatisfiedLinkError) {
            return "a native library is missing or is not for this machine, so put it into the connector's folder: ";
        }
        return "";
    }

    static String shortened(String text) {
        return text.length() <= MAX_TEXT ? text : text.substring(0, MAX_TEXT) + "...";
    }
}
