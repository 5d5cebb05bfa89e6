package testenv

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// JavaConnect is Apache Kafka's own Connect worker in distributed mode, with the FileStream connectors.
type JavaConnect struct {
	REST string // http://host:port
	Dir  string // holds the file log

	broker  string
	port    int
	process *process
}

// NewJavaConnect returns a worker that is not started yet. It is stopped when the test ends.
func NewJavaConnect(t testing.TB, broker string) *JavaConnect {
	t.Helper()
	NeedServers(t)

	c := &JavaConnect{Dir: t.TempDir(), broker: broker, port: FreePort()}
	c.REST = "http://127.0.0.1:" + strconv.Itoa(c.port)
	InstallJars(t, filepath.Join(c.Dir, "plugins", "file"), KafkaJars(t, "connect-file")...)

	t.Cleanup(func() {
		if c.process != nil {
			c.process.kill()
			if t.Failed() {
				t.Logf("Connect's log ends with:\n%s", c.process.tail())
			}
		}
	})
	return c
}

// Start starts the worker and waits until its REST interface answers.
func (c *JavaConnect) Start(t testing.TB) {
	t.Helper()
	c.launch(t)

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err := c.process.await(ctx, "Java's Connect", func() bool {
		code, _, err := c.Do("GET", "/connectors", nil)
		return err == nil && code == 200
	})
	if err != nil {
		t.Fatal(err)
	}
}

// StartRefused starts a worker that is expected to fail. It waits until the process has exited, and returns its log.
func (c *JavaConnect) StartRefused(t testing.TB) string {
	t.Helper()
	c.launch(t)
	select {
	case <-c.process.done:
	case <-time.After(5 * time.Minute): // Connect takes long to stop its own threads
		t.Fatalf("Java's Connect did not end:\n%s", c.process.tail())
	}

	b, err := os.ReadFile(c.process.log)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func (c *JavaConnect) launch(t testing.TB) {
	t.Helper()
	script := filepath.Join(Root(), "internal/test/testenv/parts/kafka/start-connect.sh")

	cmd := exec.Command("bash", script, kafkaLib(t), c.Dir, c.broker, strconv.Itoa(c.port), filepath.Join(c.Dir, "plugins"))
	cmd.Env = append(os.Environ(),
		"CONNECT_EXTRA=offset.flush.interval.ms=1000\nplugin.discovery=service_load", shortLivedJava)
	var err error
	if c.process, err = start(filepath.Join(c.Dir, "log"), cmd); err != nil {
		t.Fatal(err)
	}
}

// Stop ends the worker with SIGTERM, so it commits offsets and leaves its group.
func (c *JavaConnect) Stop() { c.process.stop(time.Minute) }

// Kill ends the worker with SIGKILL.
func (c *JavaConnect) Kill() { c.process.kill() }

// Create creates a connector and waits until its task runs. While the group is rebalancing, it tries again.
func (c *JavaConnect) Create(t testing.TB, name string, cfg map[string]string) {
	t.Helper()
	Eventually(t, time.Minute, "Java's Connect takes connector "+name, func() bool {
		code, answer, err := c.Do("POST", "/connectors", map[string]any{"name": name, "config": cfg})
		if err == nil && code != 201 && code != 409 && code < 500 {
			t.Fatalf("creating %s: %d %s", name, code, answer)
		}

		alreadyExists := code == 409 && bytes.Contains(answer, []byte("already exists"))
		return err == nil && (code == 201 || alreadyExists)
	})
	Eventually(t, time.Minute, fmt.Sprintf("task 0 of %s runs", name), func() bool {
		code, answer, err := c.Do("GET", "/connectors/"+name+"/tasks/0/status", nil)
		return err == nil && code == 200 && bytes.Contains(answer, []byte(`"RUNNING"`))
	})
}

// Do sends a request with a JSON body, and returns the status and the body of the response.
func (c *JavaConnect) Do(method, path string, body any) (int, []byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}
	return sendJSON(method, c.REST+path, b, 90*time.Second)
}

func sendJSON(method, url string, body []byte, timeout time.Duration) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()

	body, err = io.ReadAll(resp.Body)
	return resp.StatusCode, body, err
}
