package testenv

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// Redis is a server of Redis or Valkey without persistence.
type Redis struct{ restartable }

// NewRedis starts a server of the flavor redis or valkey, with further arguments. The caller has to kill it.
func NewRedis(flavor string, args ...string) (*Redis, error) {
	if err := Install(flavor); err != nil {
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
