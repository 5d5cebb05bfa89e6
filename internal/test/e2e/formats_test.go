package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestFormatDocumentsSufficeToReadTheLog runs a reader of the commit log that was written in Python from docs/internals/formats alone. It must
// find every batch, also behind a second start of the broker.
func TestFormatDocumentsSufficeToReadTheLog(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	s := server(t)
	cl := client(t, s, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, 3, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	want := map[int32]int64{}
	produceSome := func() {
		for i := range 20 {
			partition := int32(i % 3)
			record := &kgo.Record{Topic: "orders", Partition: partition, Value: fmt.Appendf(nil, "order %d", i)}
			if err := cl.ProduceSync(ctx, record).FirstErr(); err != nil {
				t.Fatal(err)
			}
			want[partition]++
		}
	}

	produceSome()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	produceSome()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	reader := filepath.Join(testenv.Root(), "internal/test/e2e/testdata/python/readlog.py")
	out, err := exec.CommandContext(ctx, "python3", reader, filepath.Join(s.Dir, "data")).CombinedOutput()
	if err != nil {
		t.Fatalf("reading the log: %v\n%s", err, out)
	}

	next := map[int32]int64{}
	for line := range strings.Lines(string(out)) {
		var topic string
		var partition int32
		var first, last int64
		if _, err := fmt.Sscan(line, &topic, &partition, &first, &last); err != nil {
			t.Fatalf("the reader printed %q: %v", line, err)
		}
		if topic != "orders" {
			continue // of a worker
		}
		if first != next[partition] {
			t.Errorf("partition %d goes on at offset %d, not %d", partition, first, next[partition])
		}
		next[partition] = last + 1
	}
	if fmt.Sprint(next) != fmt.Sprint(want) {
		t.Errorf("the reader found %v records, want %v", next, want)
	}
}
