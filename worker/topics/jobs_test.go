package topics

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/rest/api"
)

func TestJobsKeepTheirFormatAndAreDeletedWithTheirConnector(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 3), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()
	report := api.PipelineJob{
		ID: "a", Pipeline: "shop",
		Kind: api.JobTag, State: api.JobRunning, Tag: api.TagReport{Name: "t"},
	}
	want := []Job{{report, json.RawMessage(`{"moment":"a"}`)}}

	golden.Compare(t, "pipelines/jobs-1.json", encodeJSON(jobsRecord{jobsVersion, want}))
	if err := statuses.PutJobs(ctx, "shop.source", want); err != nil {
		t.Fatal(err)
	}
	if got := statuses.Jobs("shop.source"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	if err := statuses.DeleteConnector(ctx, "shop.source"); err != nil {
		t.Fatal(err)
	}
	if names := statuses.Names(); len(names) != 0 {
		t.Errorf("after the deletion, there are records of %q", names)
	}
}
