package org.slf4j.impl;

import org.slf4j.helpers.BasicMDCAdapter;
import org.slf4j.spi.MDCAdapter;

/** StaticMDCBinder is the class by which SLF4J 1.7 finds a place for the context of threads. Without one it prints a warning. */
public final class StaticMDCBinder {
    public static StaticMDCBinder getSingleton() {
        return new StaticMDCBinder();
    }

    public MDCAdapter getMDCA() {
        return new BasicMDCAdapter();
    }
}
