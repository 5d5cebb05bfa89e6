package eventbus

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkIngestBesidePlainHandler publishes events of 400 bytes over 64 connections. The plain handler reads the body,
// and stores nothing. The bus makes each event durable before it responds, and routes it.
func BenchmarkIngestBesidePlainHandler(b *testing.B) {
	s := startServer(b)
	plainURL := startPlainHandler(b)
	data := `{"note":"` + strings.Repeat("x", 389) + `"}`
	batch := "[" + strings.Join(slices.Repeat([]string{event("1", "order", data)}, 100), ",") + "]"

	for _, trace := range []string{"failed", "all"} {
		b.Run("trace-"+trace, func(b *testing.B) {
			s.expect(b, 201, "PUT", "/buses/"+trace, `{"trace": "`+trace+`"}`)
			s.putRule(b, trace, "other", `{"type": ["other"]}`, `{}`)
			url := s.REST + "/buses/" + trace + "/events"

			var theirs, ours []float64
			for b.Loop() {
				theirs = append(theirs, requestRate(b, plainURL, data, binary("1")))
				ours = append(ours, requestRate(b, url, data, binary("1")))
			}
			median := func(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[len(rates)/2] }
			b.ReportMetric(median(ours), "events/s")
			b.ReportMetric(median(theirs), "plain-requests/s")
			b.ReportMetric(median(ours)/median(theirs), "x-plain")
			b.ReportMetric(100*requestRate(b, url, batch, batched), "batched-events/s")
			s.expect(b, 204, "DELETE", "/buses/"+trace, "")
		})
	}
}

// plainHandlerVariable makes the test program serve the plain handler, on the listener that it inherits.
const plainHandlerVariable = "PENSTOCK_TEST_PLAIN_HANDLER"

// startPlainHandler runs it in a process of its own, as the server has, and returns its URL.
func startPlainHandler(b *testing.B) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	defer listener.Close()
	socket, err := listener.(*net.TCPListener).File()
	must(b, err)
	defer socket.Close()

	cmd := exec.CommandContext(b.Context(), os.Args[0])
	cmd.Env, cmd.ExtraFiles = append(os.Environ(), plainHandlerVariable+"=1"), []*os.File{socket}
	must(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() }) // it is killed when the context ends
	return "http://" + listener.Addr().String()
}

func servePlainHandler() error {
	listener, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		return err
	}
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		w.WriteHeader(http.StatusAccepted)
	}))
}

// requestRate returns the requests that are accepted in a second.
func requestRate(b *testing.B, url, body string, headers []string) float64 {
	const connections, window = 64, 2 * time.Second
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections}}
	defer client.CloseIdleConnections()
	header := http.Header{"Content-Type": {"application/json"}}
	for pair := range slices.Chunk(headers, 2) {
		header.Set(pair[0], pair[1])
	}

	post := func() error {
		request, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(body)) // the URL is valid
		request.Header = header
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusAccepted {
			err = fmt.Errorf("got the status %d", response.StatusCode)
		}
		_ = response.Body.Close()
		return err
	}

	var count atomic.Int64
	var sending sync.WaitGroup
	start := time.Now()
	for range connections {
		sending.Go(func() {
			for ; time.Since(start) < window; count.Add(1) {
				if err := post(); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	sending.Wait()
	return float64(count.Load()) / time.Since(start).Seconds()
}
