/**
 * The Java half of the plugin penstock-connector-java. It loads the jars of one folder, and calls their connectors and
 * tasks as the Go half asks. The documentation of the Go package explains how the halves work together, and
 * docs/internals/formats/java-host.md what they send each other.
 */
package io.penstock.host;
