// Package sinktest runs the task of a sink in its plugin, and feeds it as a worker does. Only tests use it.
package sinktest
