package e2e

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// TestOnlyRecordsAtFaultAreSkipped proves that errors.tolerance=all skips the one record that a topic does not
// take, and none of its neighbours: a broker refuses whole batches. Kafka's default of 1 MB for a batch once made a
// busy source lose everything in silence.
func TestOnlyRecordsAtFaultAreSkipped(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	const limit = 50_000
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	maxBytes := "50000"
	if _, err := kadm.NewClient(client(t, s)).CreateTopic(ctx, 1, 1, map[string]*string{"max.message.bytes": &maxBytes}, "small"); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(s.Dir, "lines")
	before, after := numberedLines(strings.Repeat("b", 100), 0, 5000), numberedLines(strings.Repeat("a", 100), 0, 5000)
	write(t, file, before+strings.Repeat("x", limit)+"\n"+after)
	cfg := fileSource(file, "small")
	cfg["errors.tolerance"] = "all"
	s.Create(t, "small", cfg)

	recs := newTap(t, s, "small").count(t, time.Minute, 10_000)
	if got := joinValues(recs); got != before+after {
		t.Errorf("the topic holds %d records, %d bytes, which are not the lines that fit, in order", len(recs), len(got))
	}

	cfg["errors.tolerance"] = "none"
	cfg["name"] = "strict"
	if a := post(t, s, "strict", cfg); a.code != 201 {
		t.Fatalf("%d %s", a.code, a.body)
	}
	trace := awaitTask(t, s, "strict", time.Minute, "FAILED")
	for _, says := range []string{"producer.override.max.request.size", "max.message.bytes of topic small", "the limit is 50000"} {
		if !strings.Contains(trace, says) {
			t.Errorf("the trace does not say %q: %s", says, trace)
		}
	}
}

func TestSmallRecordsFitTheirTopicWhenLargeCompressedOnesAreAllowed(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	settings := map[string]*string{"max.message.bytes": new("20000")}
	if _, err := kadm.NewClient(client(t, s)).CreateTopic(t.Context(), 1, 1, settings, "small"); err != nil {
		t.Fatal(err)
	}
	var lines strings.Builder
	for range 10_000 {
		lines.WriteString(rand.Text() + "\n")
	}
	lines.WriteString(strings.Repeat("x", 100_000) + "\n")
	file := filepath.Join(s.Dir, "lines")
	write(t, file, lines.String())

	cfg := fileSource(file, "small")
	cfg["producer.override.max.request.size"], cfg["producer.override.compression.type"] = "10000000", "lz4"
	s.Create(t, "small", cfg)

	if got := joinValues(newTap(t, s, "small").count(t, time.Minute, 10_001)); got != lines.String() {
		t.Error("the topic does not hold the lines of the file")
	}
}

// joinValues returns the values of records as lines.
func joinValues(recs []*kgo.Record) string {
	var b strings.Builder
	for _, r := range recs {
		b.Write(r.Value)
		b.WriteByte('\n')
	}
	return b.String()
}
