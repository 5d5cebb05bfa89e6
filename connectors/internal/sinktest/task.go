package sinktest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const patience = time.Minute

// Task is a task that has partition 0 of one topic. It retries forever.
type Task struct {
	Process *host.Process

	// These are known up to the last flush.
	Sent, Durable int64
	Failures      map[int64]string // by offset

	t         testing.TB
	sink      *host.Sink
	batch     *host.SinkBatch // reused, as by a worker
	partition connectapi.TopicPartition
}

// Record is a record without headers.
type Record struct{ Key, Value connectapi.Value }

// JSON returns a value without a schema.
func JSON(format string, args ...any) connectapi.Value {
	return connectapi.NewValue(nil, fmt.Appendf(nil, format, args...))
}

// Struct returns the value of a struct.
func Struct(t testing.TB, s *connectapi.Schema, values map[string]any) connectapi.Value {
	t.Helper()
	v, err := connectapi.Encode(s, values)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// With returns a configuration with more settings, such as "a=b".
func With(config map[string]string, settings ...string) map[string]string {
	config = maps.Clone(config)
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = value
	}
	return config
}

// Start starts a task in the plugin of a package. It ends with the test.
func Start(t testing.TB, pkg, connector, topic string, config map[string]string) *Task {
	t.Helper()
	k := &Task{t: t, partition: connectapi.TopicPartition{Topic: topic}, Failures: map[int64]string{}}
	k.Process = plugintest.Start(t, host.Options{Path: plugintest.Build(t, pkg)})

	var err error
	k.sink, err = k.Process.OpenSink(t.Context(), host.SinkOptions{
		Connector: connector, Config: config, RetryTimeout: -time.Millisecond, RetryMaxDelay: 200 * time.Millisecond,
	})
	k.must(err)
	t.Cleanup(k.sink.Close)
	k.batch = k.sink.NewBatch()

	k.must(k.sink.Assign(connectapi.Offsets{k.partition: 0}))
	await[*host.Assigned](k)
	return k
}

func (k *Task) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// Send sends a batch of records.
func (k *Task) Send(records ...Record) {
	k.t.Helper()
	var route *connectapi.Route
	for _, r := range records {
		if route == nil || route.Key != r.Key.Schema() || route.Value != r.Value.Schema() {
			route = &connectapi.Route{Topic: k.partition.Topic, Key: r.Key.Schema(), Value: r.Value.Schema()}
		}
		if err := k.batch.Append(route, 0, k.Sent, r.Key.Encoded(), r.Value.Encoded()); err != nil {
			k.t.Fatal(err)
		}
		k.Sent++
	}
	k.must(k.sink.Send(k.t.Context(), k.batch, connectapi.Offsets{k.partition: k.Sent}))
}

// Write sends records, and waits until the task has flushed them.
func (k *Task) Write(records ...Record) {
	k.t.Helper()
	k.Send(records...)
	k.must(k.sink.Flush(true))
	await[*host.Flushed](k)
}

// WriteAfterWait is like Write for a task that has to wait. When that shows a text, resolve is called to end the wait.
func (k *Task) WriteAfterWait(text string, resolve func(), records ...Record) {
	k.t.Helper()
	k.Send(records...)
	k.must(k.sink.Flush(true))
	testenv.Eventually(k.t, patience, "the task waits with "+text, func() bool {
		return strings.Contains(k.sink.Report().WaitingFor, text)
	})

	resolve()
	await[*host.Flushed](k)
}

// await receives events up to the next one of a type.
func await[E host.SinkEvent](k *Task) {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(k.t.Context(), patience)
	defer cancel()

	for {
		event, err := k.sink.Recv(ctx)
		k.must(err)
		switch e := event.(type) {
		case *host.Durable:
			k.Durable = max(k.Durable, e.Offsets[k.partition])
		case *host.Failed:
			k.Failures[e.Offset] = e.Err.Error()
		}
		if _, isWanted := event.(E); isWanted {
			return
		}
	}
}

// Expect checks which offset is durable, and which records have failed.
func (k *Task) Expect(durable int64, failed ...int64) {
	k.t.Helper()
	if k.Durable != durable || !slices.Equal(slices.Sorted(maps.Keys(k.Failures)), failed) {
		k.t.Errorf("offset %d is durable, and these have failed: %v; want %d and %v", k.Durable, k.Failures, durable, failed)
	}
}

// AwaitCondition waits for a condition whose message contains a text.
func (k *Task) AwaitCondition(code, text string) {
	k.t.Helper()
	testenv.Eventually(k.t, patience, "the task reports "+code+" with "+text, func() bool {
		return slices.ContainsFunc(k.sink.Report().Status.Conditions, func(c connectapi.Condition) bool {
			return c.Code == code && strings.Contains(c.Message, text)
		})
	})
}

// Lines returns a line like "a=1 b=2" for each row, with its columns in the order of their names.
func Lines(rows []map[string]string) (lines []string) {
	for _, row := range rows {
		var parts []string
		for _, name := range slices.Sorted(maps.Keys(row)) {
			parts = append(parts, name+"="+row[name])
		}
		lines = append(lines, strings.Join(parts, " "))
	}
	return lines
}
