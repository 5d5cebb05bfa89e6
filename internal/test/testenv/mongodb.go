package testenv

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// Mongod is the process of a MongoDB server. Package mongotest makes a replica set of it, so that only its users link the driver.
type Mongod struct{ restartable }

// NewMongod returns a server of a replica set that is not started yet.
func NewMongod(set string, needsLogin bool, more ...string) (*Mongod, error) {
	if err := Install("mongodb"); err != nil {
		return nil, err
	}
	s := &Mongod{restartable{Port: FreePort(), name: "MongoDB", dir: TempDir("psmongo")}}

	args := append([]string{
		"--bind_ip", "127.0.0.1", "--port", strconv.Itoa(s.Port), "--nounixsocket", "--dbpath", s.dataDir(), "--replSet", set,
		"--wiredTigerCacheSizeGB", "0.5", "--setParameter", "diagnosticDataCollectionEnabled=false",
	}, more...)
	if needsLogin {
		keyFile := filepath.Join(s.dir, "key")
		if err := os.WriteFile(keyFile, []byte("onlyfortests"), 0o600); err != nil {
			return nil, err
		}
		args = append(args, "--keyFile", keyFile)
	}
	s.command = func() *exec.Cmd { return exec.Command(filepath.Join(Cache(), "mongodb", "bin", "mongod"), args...) }
	return s, nil
}

// NewMongos returns the router of a sharded cluster that is not started yet. config is the address of its config server, after
// the name of that replica set and a slash.
func NewMongos(config string) *Mongod {
	s := &Mongod{restartable{Port: FreePort(), name: "mongos", dir: TempDir("psmongos")}}
	args := []string{
		"--bind_ip", "127.0.0.1", "--port", strconv.Itoa(s.Port), "--nounixsocket", "--configdb", config,
		"--setParameter", "diagnosticDataCollectionEnabled=false",
	}
	s.command = func() *exec.Cmd { return exec.Command(filepath.Join(Cache(), "mongodb", "bin", "mongos"), args...) }
	return s
}

func (s *Mongod) dataDir() string { return filepath.Join(s.dir, "data") }

// Launch starts the server, and waits until it listens.
func (s *Mongod) Launch() error { return errors.Join(os.MkdirAll(s.dataDir(), 0o700), s.start()) }

// RemoveData removes the data of a server that does not run.
func (s *Mongod) RemoveData() error { return os.RemoveAll(s.dataDir()) }
