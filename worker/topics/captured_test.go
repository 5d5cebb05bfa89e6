package topics

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/kafkatest"
)

func TestCaptureRecordKeepsItsFormatAndIsDeletedWithItsConnector(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 3), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()
	want := Capture{Until: time.UnixMilli(1_700_000_000_000), Retention: 24 * time.Hour}

	golden.Compare(t, "pipelines/captured-1.json", encodeCapture(want))
	if err := statuses.PutCapture(ctx, "shop.source", want); err != nil {
		t.Fatal(err)
	}
	if got := statuses.Capture("shop.source"); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}

	if err := statuses.DeleteConnector(ctx, "shop.source"); err != nil {
		t.Fatal(err)
	}
	statuses.applyCaptured("later.source", []byte(`{"version": "2", "until_ms": 1}`))
	if names := statuses.Names(); len(names) != 0 {
		t.Errorf("after a deletion and a record of a later version, there are records of %q", names)
	}
}

func TestAnEarlierReleaseSkipsACaptureRecordWithoutAWarning(t *testing.T) {
	value := encodeCapture(Capture{Until: time.Now(), Retention: time.Hour})

	if err := json.Unmarshal(value, new(Status)); err != nil {
		t.Errorf("a worker that does not know the key can't read %s as a status: %v", value, err)
	}
}
