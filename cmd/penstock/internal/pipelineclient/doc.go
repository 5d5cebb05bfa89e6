// Package pipelineclient has what the commands of packages copysync and pipelines share.
//
// It makes a pipeline from arguments and flags (arguments.go, selection.go), finds its passwords (passwords.go), and runs
// a server in the command's own process (localserver.go). It then waits for the pipeline to catch up (catchup.go), and
// shows the progress (progress.go).
package pipelineclient
