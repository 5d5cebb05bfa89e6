package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func benchRecord(i int) string {
	return fmt.Sprintf(`{"id":%d,"customer":%d,"status":"shipped","amount":12.5,"note":%q}`, i, i%1000, strings.Repeat("n", 120))
}

const (
	benchServerVariable = "PENSTOCK_BENCH_HTTP_SERVER"
	pageSize            = 1000
)

// startBenchServer returns the URL of a server in a process of its own, so that it is as far from the loop as from the plugin.
func startBenchServer(b *testing.B) (url string) {
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), benchServerVariable+"=1")
	in, inErr := command.StdinPipe()
	out, outErr := command.StdoutPipe()
	must(b, errors.Join(inErr, outErr, command.Start()))
	b.Cleanup(func() { _, _ = in.Close(), command.Wait() })

	_, err := fmt.Fscanln(out, &url)
	must(b, err)
	return url
}

// serveBenchmarks prints its URL, and serves until its standard input ends.
func serveBenchmarks() {
	var records []string
	for i := range pageSize {
		records = append(records, benchRecord(i))
	}
	data := []byte(strings.Join(records, ",") + "]}")

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for line := range bytes.Lines(body) {
			if !json.Valid(line) {
				w.WriteHeader(http.StatusBadRequest)
			}
		}
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"next":%d,"data":[`, time.Now().UnixNano())
			_, _ = w.Write(data)
		}
	}))
	fmt.Println(s.URL)
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// alternate measures two functions in turn, each of which moves some records.
func alternate(b *testing.B, records int, plugin *host.Process, ours, loop func()) {
	var took [2]time.Duration
	for b.Loop() {
		for i, run := range []func(){ours, loop} {
			start := time.Now()
			run()
			took[i] += time.Since(start)
		}
	}

	peak, err := process.PeakResidentMB(plugin.PID())
	must(b, err)
	b.ReportMetric(float64(records*b.N)/took[0].Seconds(), "records/s")
	b.ReportMetric(took[1].Seconds()/took[0].Seconds(), "x-loop")
	b.ReportMetric(peak, "MB")
}

func call(b *testing.B, method, url string, body []byte) []byte {
	request, err := http.NewRequestWithContext(b.Context(), method, url, bytes.NewReader(body))
	must(b, err)
	response, err := http.DefaultClient.Do(request)
	must(b, err)
	defer response.Body.Close()

	body, err = io.ReadAll(response.Body)
	must(b, err)
	return body
}

// BenchmarkSinkBesideLoop posts to a server that checks each line to be JSON. The loop's bodies are ready.
func BenchmarkSinkBesideLoop(b *testing.B) {
	url := startBenchServer(b)

	for _, c := range []struct{ size, batches int }{{1, 4}, {500, 100}} {
		b.Run(fmt.Sprint("batch=", c.size), func(b *testing.B) {
			task := startSink(b, "http.url="+url, "batching.enabled=true", fmt.Sprint("batch.max.size=", c.size))
			records := make([]sinktest.Record, 2000)
			for i := range records {
				records[i].Value = sinktest.JSON("%s", benchRecord(i))
			}
			body := []byte(strings.Repeat(benchRecord(1000)+"\n", c.size))

			alternate(b, c.batches*len(records), task.Process, func() {
				for i := range c.batches {
					if i%10 == 9 || i == c.batches-1 { // only Write takes the task's events, which must not pile up
						task.Write(records...)
					} else {
						task.Send(records...)
					}
				}
				task.Expect(task.Sent)
			}, func() {
				for range c.batches * len(records) / c.size {
					call(b, http.MethodPost, url, body)
				}
			})
		})
	}
}

// BenchmarkSourceBesideLoop reads pages of 1,000 records. The loop only splits them, with encoding/json.
func BenchmarkSourceBesideLoop(b *testing.B) {
	const pages = 200
	url := startBenchServer(b)

	plugin := plugintest.Start(b, host.Options{Path: plugintest.Build(b, pluginPackage)})
	manifest := manifestOf(url, `records: /data, key: /id, paging: {type: token, next: /next, parameter: page}`)
	alternate(b, pages*pageSize, plugin, func() {
		source, err := plugin.OpenSource(b.Context(), host.SourceOptions{Connector: "http-source", Config: map[string]string{"manifest": manifest}})
		must(b, err)
		defer source.Close()

		for count := 0; count < pages*pageSize; {
			batch, err := source.Recv(b.Context())
			must(b, err)
			count += batch.Count
			batch.Release()
		}
	}, func() {
		for range pages {
			var page struct{ Data []json.RawMessage }
			must(b, json.Unmarshal(call(b, http.MethodGet, url, nil), &page))
		}
	})
}
