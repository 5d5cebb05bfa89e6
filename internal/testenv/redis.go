package testenv

import (
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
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

// Redis is a server of Redis or Valkey without persistence.
type Redis struct{ restartable }

// NewRedis starts a server of the flavor redis or valkey, with further arguments. The caller has to kill it.
func NewRedis(flavor string, args ...string) (*Redis, error) {
	if err := install(flavor); err != nil {
		return nil, err
	}
	program := filepath.Join(Cache(), "valkey", "bin", "valkey-server")
	if flavor == "redis" { // Debian has the server in this program, which comes without a service
		program = "redis-check-rdb"
	}

	s := &Redis{restartable{Port: FreePort(), name: flavor, dir: TempDir("psredis")}}
	s.command = func() *exec.Cmd {
		own := []string{"--bind", "127.0.0.1", "--port", strconv.Itoa(s.Port), "--dir", s.dir, "--save", ""}
		cmd := exec.Command(program, append(own, args...)...)
		cmd.Args[0] = flavor + "-server"
		return cmd
	}
	return s, s.start()
}

// StartRedis is like NewRedis for a test, at whose end the server is killed.
func StartRedis(t testing.TB, flavor string, args ...string) *Redis {
	t.Helper()
	NeedServers(t)
	s, err := NewRedis(flavor, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	return s
}

// Start starts a killed server again. It is empty, unless it was told to save.
func (s *Redis) Start(t testing.TB) {
	t.Helper()
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
}
