// Package servertls has the TLS configuration of a listener, from Kafka's settings that begin with ssl. It reads the files
// again when they change. Connections that are open stay, unless their client's certificate is no longer trusted. A file
// that can't be used changes nothing, and is reported until it is mended.
package servertls
