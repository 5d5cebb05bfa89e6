package testenv

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// OceanBase is a running seekdb, which is the engine of OceanBase for a single server. Its user root has no password.
type OceanBase struct {
	Port int

	process  *process
	listener net.Listener
}

var sharedOceanBase sharedServer[*OceanBase]

// SharedOceanBase returns a server that all tests of a package share.
func SharedOceanBase(t testing.TB) *OceanBase {
	t.Helper()
	return sharedOceanBase.get(t, startOceanBase)
}

func startOceanBase() (s *OceanBase, err error) {
	if err := Install("seekdb"); err != nil {
		return nil, err
	}
	programs, _ := filepath.Glob(filepath.Join(Cache(), "seekdb/lib/*/site-packages/pylibseekdb/bin/seekdb"))
	if len(programs) == 0 {
		return nil, fmt.Errorf("%s/seekdb has no program seekdb", Cache())
	}

	dir, script := TempDir("psob"), filepath.Join(Root(), "internal/test/testenv/parts/oceanbase/start.sh")
	s = &OceanBase{}
	if s.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	command := exec.Command("unshare", "--map-root-user", "--net", "bash", script, programs[0], dir)
	if s.process, err = start(filepath.Join(dir, "out.log"), command); err != nil {
		_ = s.listener.Close()
		return nil, err
	}
	s.Port = s.listener.Addr().(*net.TCPAddr).Port
	go s.forwardTo(filepath.Join(dir, "run/sql.sock"))

	if err := s.await(); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

func (s *OceanBase) await() error {
	client, err := Lookup("mariadb")
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return s.process.await(ctx, "seekdb", func() bool {
		return exec.CommandContext(ctx, client, "--no-defaults", "--host=127.0.0.1", "--port="+strconv.Itoa(s.Port), "--user=root",
			"--execute=CREATE DATABASE IF NOT EXISTS test").Run() == nil
	})
}

// forwardTo connects the clients of the port to a socket, which is the only way into the server's network namespace.
func (s *OceanBase) forwardTo(socket string) {
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}

	for {
		client, err := s.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("unix", socket)
		if err != nil {
			_ = client.Close()
			continue
		}
		go pass(client, server)
		go pass(server, client)
	}
}

// Stop kills the server.
func (s *OceanBase) Stop() {
	_ = s.listener.Close()
	s.process.kill()
}
