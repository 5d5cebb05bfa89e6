package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestWorkerStartsWhileABootstrapServerIsDown(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	broker := testenv.NewBroker(t)
	broker.Start(t)
	file := filepath.Join(t.TempDir(), "lines")
	write(t, file, "one\n")

	worker := testenv.NewWorker(t, "127.0.0.1:1,"+broker.Addr, []string{"file"})
	worker.Start(t)

	source := fileSource(file, "lines")
	source["producer.override.bootstrap.servers"] = broker.Addr + ",127.0.0.1:1"
	worker.Create(t, "lines", source)
}

func TestSinkBeginsAtTheAgeInAutoOffsetReset(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	file := filepath.Join(s.Dir, "out")
	produce(t, s,
		&kgo.Record{Topic: "aged", Value: []byte("old"), Timestamp: time.Now().Add(-2 * time.Hour)},
		&kgo.Record{Topic: "aged", Value: []byte("new")})

	s.Create(t, "aged", config{
		"connector.class":                     "file-sink",
		"topics":                              "aged",
		"file":                                file,
		"key.converter":                       "StringConverter",
		"value.converter":                     "StringConverter",
		"consumer.override.auto.offset.reset": "by_duration:PT1H",
	})

	testenv.Eventually(t, time.Minute, "the new record is written", func() bool { return strings.Contains(readFile(t, file), "new\n") })
	if got := readFile(t, file); got != "new\n" {
		t.Fatalf("the file has %q, want only the new record", got)
	}
}
