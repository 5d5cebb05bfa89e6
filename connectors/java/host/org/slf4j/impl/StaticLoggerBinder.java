package org.slf4j.impl;

import io.penstock.host.JsonLogger;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.ILoggerFactory;
import org.slf4j.Logger;
import org.slf4j.spi.LoggerFactoryBinder;

/** StaticLoggerBinder is the class by which SLF4J 1.7 finds its loggers. */
public final class StaticLoggerBinder implements LoggerFactoryBinder {
    private static final StaticLoggerBinder SINGLETON = new StaticLoggerBinder();

    private final Map<String, Logger> loggers = new ConcurrentHashMap<>();

    public static StaticLoggerBinder getSingleton() {
        return SINGLETON;
    }

    @Override
    public ILoggerFactory getLoggerFactory() {
        return name -> loggers.computeIfAbsent(name, JsonLogger::new);
    }

    @Override
    public String getLoggerFactoryClassStr() {
        return JsonLogger.class.getName();
    }
}
