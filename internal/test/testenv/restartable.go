package testenv

import (
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
)

// restartable is a server that keeps its port and its folder when it is started again.
type restartable struct {
	Port int

	name    string
	dir     string
	command func() *exec.Cmd
	process *process
}

// Addr returns the host and the port of the server.
func (s *restartable) Addr() string { return "127.0.0.1:" + strconv.Itoa(s.Port) }

// Pid returns the id of the server's process.
func (s *restartable) Pid() int { return s.process.cmd.Process.Pid }

// Kill ends the server with SIGKILL.
func (s *restartable) Kill() {
	select {
	case <-s.process.done:
	default:
		s.process.kill()
	}
}

// start starts the server, and waits until it listens.
func (s *restartable) start() (err error) {
	if s.process, err = start(filepath.Join(s.dir, "log"), s.command()); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return s.process.await(ctx, s.name, func() bool {
		conn, err := net.Dial("tcp", s.Addr())
		return err == nil && conn.Close() == nil
	})
}
