package testenv

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Prometheus is a running Prometheus.
type Prometheus struct{ url string }

const prometheusConfig = `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs:
  - {job_name: penstock, static_configs: [{targets: ["%s"]}]}
`

// StartPrometheus starts a Prometheus that scrapes some nodes each second, as the job penstock, and evaluates a file of
// rules. It is stopped when the test ends.
func StartPrometheus(t testing.TB, rules string, nodes ...*Penstock) *Prometheus {
	t.Helper()
	NeedServers(t)

	var targets []string
	for _, node := range nodes {
		targets = append(targets, strings.TrimPrefix(node.REST, "http://"))
	}
	dir, config := t.TempDir(), fmt.Sprintf(prometheusConfig, strings.Join(targets, `", "`))
	for name, text := range map[string]string{"rules.yml": rules, "prometheus.yml": config} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	address := "127.0.0.1:" + strconv.Itoa(FreePort())
	cmd := exec.Command(Program(t, "prometheus", "prometheus"),
		"--config.file", filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", address)
	server, err := start(filepath.Join(dir, "log"), cmd)
	if err != nil {
		t.Fatalf("starting Prometheus: %v", err)
	}
	t.Cleanup(server.kill)

	p := &Prometheus{url: "http://" + address}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = server.await(ctx, "Prometheus", func() bool {
		scraped, _ := p.Query("up == 1")
		return len(scraped) == len(nodes)
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Query returns the labels of each series in the result of a query.
func (p *Prometheus) Query(promQL string) (labels []map[string]string, err error) {
	client := http.Client{Timeout: startTimeout}
	response, err := client.Get(p.url + "/api/v1/query?query=" + url.QueryEscape(promQL))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	var answer struct {
		Error string
		Data  struct {
			Result []struct{ Metric map[string]string }
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, fmt.Errorf("reading the answer to %s: %w", promQL, err)
	}
	if answer.Error != "" {
		return nil, fmt.Errorf("asking Prometheus for %s: %s", promQL, answer.Error)
	}

	for _, result := range answer.Data.Result {
		labels = append(labels, result.Metric)
	}
	return labels, nil
}
