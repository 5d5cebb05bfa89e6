package host_test

import (
	"maps"
	"os"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestRecordsBeforeAFailureThatEndsTheTaskAreDurableFirst(t *testing.T) {
	dir, other := t.TempDir(), connectapi.TopicPartition{Topic: "other"}
	otherRoute := &connectapi.Route{Topic: other.Topic, Value: connectapi.StringSchema}
	options := host.SinkOptions{Connector: "files", Config: map[string]string{"dir": dir}, EndsAtFailure: true}
	s, err := start(t).OpenSink(contextFor(t, time.Minute), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	if err := s.Assign(connectapi.Offsets{sinkPartition: 0, other: 0}); err != nil {
		t.Fatal(err)
	}
	nextEvent[*host.Assigned](t, s)

	b := s.NewBatch()
	for offset, value := range []string{"good", "good", "bad", "good"} {
		appendRecord(t, b, int64(offset), value)
		if err := b.Append(otherRoute, 5, int64(offset), nil, []byte("good")); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Send(contextFor(t, time.Minute), b, connectapi.Offsets{sinkPartition: 4, other: 4}); err != nil {
		t.Fatal(err)
	}

	nextEvent[*host.CommitRequested](t, s)
	want := connectapi.Offsets{sinkPartition: 2, other: 2}
	if durable := nextEvent[*host.Durable](t, s); !maps.Equal(durable.Offsets, want) {
		t.Errorf("the durable offsets are %v, want %v", durable.Offsets, want)
	}
	if failed := nextEvent[*host.Failed](t, s); failed.Offset != 2 {
		t.Errorf("the record at offset %d has failed, want 2", failed.Offset)
	}
	if files, err := os.ReadDir(dir); len(files) != 4 {
		t.Errorf("%d records were written, want the 4 before the failed one: %v", len(files), err)
	}
}
