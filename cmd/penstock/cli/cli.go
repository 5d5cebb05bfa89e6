package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/accesscontrol"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
	"github.com/penstockio/penstock/cmd/penstock/internal/contexts"
	"github.com/penstockio/penstock/cmd/penstock/internal/copysync"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/maintenance"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelines"
	"github.com/penstockio/penstock/cmd/penstock/internal/topics"
)

// LocalServer is a server that a command can run in its own process.
//
// Deprecated: Run the program penstock, or use package rest/api.
type LocalServer = pipelineclient.LocalServer

// PreparedServer is a server that has not started yet.
//
// Deprecated: Run the program penstock, or use package rest/api.
type PreparedServer = pipelineclient.PreparedServer

// Commands returns the commands that talk to a running server, except for those of [PipelineCommands].
//
// Deprecated: Run the program penstock, or use package rest/api.
func Commands() []*cobra.Command {
	return slices.Concat(connectors.Commands(), topics.Commands(), maintenance.Commands(), accesscontrol.Commands(), contexts.Commands())
}

// PipelineCommands returns the commands copy, sync, plan, verify, cutover and pipeline.
//
// Deprecated: Run the program penstock, or use package rest/api.
func PipelineCommands(server LocalServer) []*cobra.Command {
	return slices.Concat(copysync.Commands(server), pipelines.Commands(server))
}

// Execute runs the command that the arguments name, prints its error, and returns the exit code.
//
// Deprecated: Run the program penstock, or use package rest/api.
func Execute(root *cobra.Command) int { return client.Execute(root) }

// IsVariable reports whether an environment variable is one of these commands, and so no setting of a server.
//
// Deprecated: Run the program penstock, or use package rest/api.
func IsVariable(name string) bool { return client.IsVariable(name) }

// MayHaveLostf returns the error of a restore that has worked, but may lack the last writes.
//
// Deprecated: Run the program penstock, or use package rest/api.
func MayHaveLostf(format string, args ...any) error { return exit.MayHaveLostf(format, args...) }
