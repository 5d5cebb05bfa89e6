package testenv

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// The login of each ClickHouse.
const (
	ClickHouseUser     = "penstock"
	ClickHousePassword = "penstock-secret"
)

// ClickHouse is a running server with the HTTP interface of ClickHouse.
type ClickHouse struct {
	Port int

	dir     string
	command []string
	process *process
}

var sharedClickHouse sharedServer[*ClickHouse]

// SharedClickHouse returns a server of [StartClickHouse] that all tests of a package share.
func SharedClickHouse(t testing.TB) *ClickHouse {
	t.Helper()
	return sharedClickHouse.get(t, StartClickHouse)
}

// StartClickHouse starts the current engine of ClickHouse, that of chDB, behind parts/clickhouse/front.py. The caller has to
// stop it.
func StartClickHouse() (*ClickHouse, error) {
	if err := Install("chdb"); err != nil {
		return nil, err
	}

	s := &ClickHouse{Port: FreePort(), dir: TempDir("psch")}
	s.command = []string{
		filepath.Join(Cache(), "chdb/bin/python"), filepath.Join(Root(), "internal/test/testenv/parts/clickhouse/front.py"),
		filepath.Join(s.dir, "data"), strconv.Itoa(s.Port), ClickHouseUser, ClickHousePassword,
	}
	return s, s.Start()
}

// StartDebianClickHouse starts Debian's server, which is the whole ClickHouse of 2018. The caller has to stop it.
func StartDebianClickHouse() (*ClickHouse, error) {
	const config = `<yandex>
		<logger><console>1</console><level>warning</level></logger>
		<listen_host>127.0.0.1</listen_host><http_port>%d</http_port>
		<path>%s/data/</path><mark_cache_size>67108864</mark_cache_size><timezone>UTC</timezone>
		<users_config>config.xml</users_config><profiles><default/></profiles><quotas><default/></quotas>
		<users><%s>
			<password>%s</password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
		</%[3]s></users>
	</yandex>`
	if err := Install("clickhouse"); err != nil {
		return nil, err
	}
	program, err := Lookup("clickhouse-server")
	if err != nil {
		return nil, err
	}

	s := &ClickHouse{Port: FreePort(), dir: TempDir("psch")}
	path := filepath.Join(s.dir, "config.xml")
	if err := os.WriteFile(path, fmt.Appendf(nil, config, s.Port, s.dir, ClickHouseUser, ClickHousePassword), 0o600); err != nil {
		return nil, err
	}
	s.command = []string{program, "--config-file=" + path}
	return s, s.Start()
}

// Start starts a server that was stopped, with its port and its data.
func (s *ClickHouse) Start() (err error) {
	command := exec.Command(s.command[0], s.command[1:]...)
	command.Dir = s.dir
	if s.process, err = start(filepath.Join(s.dir, "out.log"), command); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = s.process.await(ctx, "ClickHouse", func() bool {
		_, err := s.Query("SELECT 1")
		return err == nil
	})
	if err != nil {
		s.Stop()
	}
	return err
}

// Stop kills the server.
func (s *ClickHouse) Stop() { s.process.kill() }

// RemoveData removes all databases of a server that was stopped.
func (s *ClickHouse) RemoveData() error { return os.RemoveAll(filepath.Join(s.dir, "data")) }

// URL returns the URL of a database as the target of a pipeline.
func (s *ClickHouse) URL(database string) string {
	return fmt.Sprintf("clickhouse+http://%s:%s@127.0.0.1:%d/%s", ClickHouseUser, ClickHousePassword, s.Port, database)
}

var tabSeparatedEscapes = strings.NewReplacer(`\\`, `\`, `\'`, "'", `\t`, "\t", `\n`, "\n", `\r`, "\r", `\0`, "\x00", `\b`, "\b", `\f`, "\f")

// Query runs a statement, and returns the rows of its result, with texts by the names of columns. A null has no entry.
func (s *ClickHouse) Query(statement string) (rows []map[string]string, err error) {
	address := fmt.Sprintf("http://%s:%s@127.0.0.1:%d/?default_format=TabSeparatedWithNames", ClickHouseUser, ClickHousePassword, s.Port)
	response, err := http.Post(address, "text/plain", strings.NewReader(statement))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%.200s: %s", statement, body)
	}

	lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
	names := strings.Split(lines[0], "\t")
	for _, line := range lines[1:] {
		row := map[string]string{}
		for i, text := range strings.Split(line, "\t") {
			if text != `\N` {
				row[tabSeparatedEscapes.Replace(names[i])] = tabSeparatedEscapes.Replace(text)
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// MustQuery is like Query, but fails the test after an error.
func (s *ClickHouse) MustQuery(t testing.TB, statement string) []map[string]string {
	t.Helper()
	rows, err := s.Query(statement)
	if err != nil {
		t.Fatal(err)
	}
	return rows
}
