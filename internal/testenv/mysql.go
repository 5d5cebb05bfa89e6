package testenv

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
)

// MySQL is a running server. Its user root has no password.
type MySQL struct {
	Port int

	process *process
}

// StartMySQL starts a new server. At first use it downloads MySQL, which takes some seconds. The caller has to stop it.
func StartMySQL() (*MySQL, error) {
	dir := TempDir("psmysql")
	s := &MySQL{Port: FreePort()}
	script := filepath.Join(Root(), "internal/testenv/parts/mysql/start.sh")
	p, err := start(filepath.Join(dir, "log"), exec.Command("bash", script, filepath.Join(Cache(), "mysql"), dir, strconv.Itoa(s.Port)))
	if err != nil {
		return nil, err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = p.await(ctx, "MySQL", func() bool { return s.Exec("select 1") == nil })
	if err != nil {
		p.kill()
	}
	return s, err
}

// Exec runs SQL statements.
func (s *MySQL) Exec(statements ...string) error {
	connection, err := client.Connect("127.0.0.1:"+strconv.Itoa(s.Port), "root", "", "")
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	for _, statement := range statements {
		if _, err := connection.Execute(statement); err != nil {
			return fmt.Errorf("running SQL (%.100s): %w", statement, err)
		}
	}
	return nil
}

// Stop ends the server.
func (s *MySQL) Stop() { s.process.stop(20 * time.Second) }
