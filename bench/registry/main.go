// Command registry measures how long a server with many schemas takes from exec until its schema registry answers.
// The schemas are registered one by one, so each is a transaction of its own: the slowest topic to read.
package main

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func main() {
	count := flag.Int("schemas", 100_000, "number of schemas")
	starts := flag.Int("starts", 9, "number of starts")
	dataDir := flag.String("data-dir", "", "keep the data here, so that the next run need not register the schemas again")
	flag.Parse()
	if *dataDir == "" {
		*dataDir = filepath.Join(testenv.TempDir("psregistry"), "data")
	}

	err := run(*dataDir, *count, max(*starts, 1))
	testenv.StopAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "registry:", err)
		os.Exit(1)
	}
}

func run(dataDir string, count, starts int) error {
	if _, err := os.Stat(dataDir); err != nil {
		if err := register(dataDir, count); err != nil {
			return err
		}
	}

	var ready, cpu []float64
	for range starts {
		s, err := start(dataDir, "/schemas/ids/"+strconv.Itoa(count))
		if err != nil {
			return err
		}
		ready = append(ready, time.Since(s.startedAt).Seconds())
		cpu = append(cpu, process.CPU(s.command.Process.Pid).Seconds())
		s.stop()
	}

	fmt.Printf("first answer with %d schemas: median %.2f s (from %.2f to %.2f; bar 1), %.2f s of CPU\n",
		count, stats.Median(ready), slices.Min(ready), slices.Max(ready), stats.Median(cpu))
	return nil
}

// register registers schemas of ten fields, each under a subject of its own.
func register(dataDir string, count int) error {
	s, err := start(dataDir, "/subjects")
	if err != nil {
		return err
	}
	defer s.stop()

	fields := make([]string, 10)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"column_%d","type":["null","string"],"default":null}`, i)
	}

	for i := range count {
		schema := fmt.Sprintf(`{"type":"record","name":"Table%d","fields":[%s]}`, i, strings.Join(fields, ","))
		path := fmt.Sprintf("/subjects/table%d-value/versions", i)
		if err := s.call(http.MethodPost, path, fmt.Sprintf(`{"schema":%q}`, schema)); err != nil {
			return err
		}
	}

	fmt.Printf("registered %.0f schemas a second\n", float64(count)/time.Since(s.startedAt).Seconds())
	return nil
}

// server is a running `penstock server`.
type server struct {
	command   *exec.Cmd
	address   string
	startedAt time.Time
}

// start starts a server, and returns when a GET of readyPath succeeds.
func start(dataDir, readyPath string) (*server, error) {
	bin, err := testenv.Build("file")
	if err != nil {
		return nil, err
	}

	s := &server{address: "127.0.0.1:" + strconv.Itoa(testenv.FreePort())}
	s.command = exec.Command(filepath.Join(bin, "penstock"), "server", "--data-dir", dataDir, "--log-level", "error",
		"--rest-listen", s.address, "--broker-listen", "127.0.0.1:"+strconv.Itoa(testenv.FreePort()))
	s.command.Stderr = os.Stderr
	s.startedAt = time.Now()
	if err := s.command.Start(); err != nil {
		return nil, err
	}

	for {
		err := s.call(http.MethodGet, readyPath, "")
		if err == nil {
			return s, nil
		}
		if time.Since(s.startedAt) > time.Minute {
			s.stop()
			return nil, fmt.Errorf("the registry is not ready: %w", err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (s *server) stop() {
	_ = s.command.Process.Signal(syscall.SIGTERM)
	_ = s.command.Wait()
}

// call returns an error unless the server answers 200.
func (s *server) call(method, path, body string) error {
	request, err := http.NewRequest(method, "http://"+s.address+path, strings.NewReader(body)) //nolint:noctx // a benchmark
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, answer)
	}
	return err
}
