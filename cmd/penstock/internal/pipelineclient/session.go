package pipelineclient

import (
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/logins"
)

// Session is what a command for pipelines works with.
type Session struct {
	*client.Session

	Server    LocalServer
	OwnServer *PreparedServer // nil unless it runs in this process
	DataDir   string          // of the server, for the commands that a message names; empty if it is reached by its address
	noted     map[string]bool // the warnings about a pipeline that were printed
	Causes    PrintedCauses

	holdsWarnings bool
	held          []string // see HoldWarnings

	logins          logins.Finder
	passwordOrigins map[string]string // by the variable of a login
}

// NewSession returns a session that can run a server in this process.
func NewSession(server LocalServer) *Session {
	return &Session{
		Session:         client.NewSession(),
		Server:          server,
		noted:           map[string]bool{},
		passwordOrigins: map[string]string{},
	}
}
