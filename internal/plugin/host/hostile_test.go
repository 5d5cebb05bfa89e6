package host_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime/metrics"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/tier"
)

// Tests in this file use a plugin that breaks the protocol. The worker must refuse what it sends, with an
// error that says why, and must not need much memory for that.

const (
	// maxGrowth is the memory that a plugin may make the worker take: for a message as large as the limit,
	// its decoded form, and what is stored.
	maxGrowth = 500 << 20

	maxErrorLength = 100 << 10
)

func startHostilePlugin(t *testing.T, opts host.Options) *host.Process {
	t.Helper()
	opts.Path = plugintest.Build(t, "internal/plugin/hostileplugin")
	return plugintest.Start(t, opts)
}

// measureHeapGrowth watches the heap of this process. The function it returns says by how much it has grown at most.
func measureHeapGrowth(t *testing.T) (growth func() uint64) {
	t.Helper()
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	heapSize := func() uint64 {
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	initial, highest := heapSize(), uint64(0)

	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(time.Millisecond)
		defer ticker.Stop()
		for {
			highest = max(highest, heapSize())
			select {
			case <-ticker.C:
			case <-quit:
				return
			}
		}
	}()
	stop := sync.OnceFunc(func() { close(quit); <-ended })
	t.Cleanup(stop)
	return func() uint64 {
		stop()
		return max(highest, initial) - initial
	}
}

// checkError checks that an error contains a text, and is not too long.
func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil {
		t.Errorf("got no error, want one that contains %q", want)
		return
	}
	if !strings.Contains(err.Error(), want) || len(err.Error()) > maxErrorLength {
		t.Errorf("got an error of %d bytes, want one that contains %q: %.500v", len(err.Error()), want, err)
	}
}

func TestSourceThatBreaksTheProtocolFails(t *testing.T) {
	tier.In(t, tier.Full)
	host.LowerMemoryLimits(t, 16<<20)
	p := startHostilePlugin(t, host.Options{})
	for _, c := range []struct{ mode, wantError string }{
		{"two billion rows", "batch 1: it says it has 2147483648 rows, but its 9 bytes hold at most 1"},
		{"a row too few", "holds 1 rows and says it has 2"},
		{"a cut row", "batch 1: row 1 of the batch: cut or overlong number"},
		{"a row too many", "says it has 1 rows and holds more"},
		{"many headers", "has 1048576 headers"},
		{"millions of positions", "more than 262144 positions"},
		{"endless partitions", "whose names and offsets take more than 16 MiB"},
		{"many large offsets", "whose names and offsets take more than 16 MiB"},
		{"a huge offset", "bytes of offset, where at most"},
		{"millions of fields", "a schema message of"},
		{"a deep schema", "a schema message of 257 levels"},
		{"endless schemas", "take more than 16 MiB"},
		{"one schema twice", "schema 1 was announced twice"},
		{"endless routes", "take more than 16 MiB"},
		{"a huge topic name", "a topic name of 5242880 bytes"},
		{"a long error", "the reason: eee"},
		{"a huge error", "a failure message of"},
		{"many metrics", "reported 100000 metrics"},
		{"endless topic reads", "more than 64 topics at once"},
		{"a huge topic to read", "a topic with a name of 5242880 bytes"},
		{"endless credit", "bytes of credit"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			heapGrowth := measureHeapGrowth(t)

			err := runHostileSource(t, p, c.mode)

			checkError(t, err, c.wantError)
			var own *connectapi.Error
			if errors.As(err, &own) {
				if own.RetryAfter > 24*time.Hour {
					t.Errorf("the next attempt is delayed by %v", own.RetryAfter)
				}
			} else if err != nil && !strings.Contains(err.Error(), "hostileplugin") {
				t.Errorf("the error does not name the plugin: %.500v", err)
			}
			if growth := heapGrowth(); growth > maxGrowth {
				t.Errorf("the heap has grown by %d MiB", growth>>20)
			}
		})
	}

	if err := p.Err(); err != nil {
		t.Errorf("the process has ended, and with it all other tasks: %v", err)
	}
}

// runHostileSource reads all rows of a task until it fails. Some fail before they are open.
func runHostileSource(t *testing.T, p *host.Process, mode string) error {
	t.Helper()
	ctx := contextFor(t, time.Minute)
	s, err := p.OpenSource(ctx, host.SourceOptions{
		Connector: "hostile",
		Config:    map[string]string{"mode": mode},
		ReadTopic: func(ctx context.Context, _ string, _ bool, _ *host.TopicWriter) error {
			<-ctx.Done()
			return ctx.Err()
		},
	})
	if err != nil {
		return err
	}
	defer s.Close()

	for {
		b, err := s.Recv(ctx)
		if err != nil {
			return err
		}
		rows := b.Rows()
		var row connectapi.RawRow
		for rows.Next(&row) {
			continue
		}
		if err := rows.Err(); err != nil {
			return err
		}
		b.Release()
	}
}

func TestSinkThatBreaksTheProtocolFails(t *testing.T) {
	p := startHostilePlugin(t, host.Options{})
	for _, c := range []struct{ mode, wantError string }{
		{"a slot that is not its own", "slot 2147483648 of shared memory"},
		{"endless credit", "bytes of credit"},
		{"millions of offsets", "a durable message of"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			ctx := contextFor(t, time.Minute)
			s, err := p.OpenSink(ctx, host.SinkOptions{Connector: "hostile", Config: map[string]string{"mode": c.mode}})
			if err == nil {
				defer s.Close()
				_, err = s.Recv(ctx)
			}

			checkError(t, err, c.wantError)
		})
	}
}

func TestDescriptionsAboveTheLimitsAreRefused(t *testing.T) {
	for _, c := range []struct{ mode, wantError string }{
		{"many keys", "it sent a Descriptions message"},
		{"long name", "a name of 1048576 bytes"},
		{"long error", "perhaps the text of an error above 524288 bytes"},
		{"error of 300 KB", "bytes left out"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			heapGrowth := measureHeapGrowth(t)
			p := startHostilePlugin(t, host.Options{Env: []string{"HOSTILE=" + c.mode}})

			_, err := p.Describe(contextFor(t, time.Minute))

			checkError(t, err, c.wantError)
			if growth := heapGrowth(); growth > maxGrowth {
				t.Errorf("the heap has grown by %d MiB", growth>>20)
			}
		})
	}
}

// measuredLog counts the bytes of a log, and keeps its warnings.
type measuredLog struct {
	mu       sync.Mutex
	size     int
	warnings []string
}

func (l *measuredLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.size += len(line)
	if strings.Contains(string(line), "level=WARN") {
		l.warnings = append(l.warnings, string(line))
	}
	return len(line), nil
}

func TestOutputOfAPluginDoesNotFloodTheLog(t *testing.T) {
	for _, mode := range []string{"stderr", "stderr without lines", "stdout"} {
		t.Run(mode, func(t *testing.T) {
			log := &measuredLog{}
			p := startHostilePlugin(t, host.Options{
				Env: []string{"HOSTILE=" + mode},
				Log: slog.New(slog.NewTextHandler(log, nil)),
			})

			eventually(t, "much output was dropped", func() bool { return p.DroppedOutput() >= 10<<20 })
			_ = p.Stop(contextFor(t, time.Minute))

			log.mu.Lock()
			defer log.mu.Unlock()
			if log.size > 3<<20 {
				t.Errorf("%d bytes were logged", log.size)
			}
			if len(log.warnings) == 0 || !strings.Contains(log.warnings[0], "lines were left out") {
				t.Errorf("the log does not say that lines are missing: %.300q", log.warnings)
			}
		})
	}
}
