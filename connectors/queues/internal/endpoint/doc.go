// Package endpoint turns the URLs of a broker into sockets, with TLS if their scheme asks for it.
package endpoint
