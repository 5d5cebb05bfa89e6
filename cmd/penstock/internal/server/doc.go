// Package server has the commands server, broker and worker. It reads the configuration (settings.go), and starts and
// stops the broker, the worker and the REST API (node.go). [LocalServer] runs them within a command such as penstock sync,
// also on a data directory in an object store (remotestate.go, move.go).
package server
