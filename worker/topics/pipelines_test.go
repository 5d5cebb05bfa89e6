package topics

import (
	"crypto/rand"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
)

func TestPipelineRecordKeepsItsFormat(t *testing.T) {
	want := &Pipeline{
		Version: 1,
		ID:      "abcdefghij",
		File: api.Pipeline{
			Name:    "shop",
			Source:  api.PipelineSource{URL: "db://u:[hidden]@h/shop"},
			Tables:  []api.TableRule{{Match: "*", Mask: map[string]string{"email": "hash"}}},
			Targets: map[string]api.PipelineTarget{"lake": {URL: "files:///lake", Mode: "history"}},
		},
		Connectors: map[string]map[string]string{"shop.source": {"replica.secret": "s"}, "shop.lake": {"replica.target": "lake"}},
		Retired:    []string{"shop.old"},
		IsPaused:   true,
		IsDeleting: true,
	}

	golden.Compare(t, "pipelines/pipeline-1.json", encodeJSON(want))
	if got := decodePipeline("shop", encodeJSON(want)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if later := decodePipeline("shop", []byte(`{"version": 8, "file": []}`)); !strings.Contains(fmt.Sprint(later.Problem), "upgrade") {
		t.Errorf("a later version gives %+v", later)
	}
}

func TestRecordOfACutoverKeepsItsFormat(t *testing.T) {
	want := &Pipeline{
		Version: 2,
		ID:      "abcdefghij",
		File: api.Pipeline{
			Name:    "shop",
			Source:  api.PipelineSource{URL: "db://h/shop"},
			Targets: map[string]api.PipelineTarget{"new": {URL: "db://new/shop", Schema: "full"}},
		},
		Cutover: &api.Cutover{
			Pipeline:  "shop",
			State:     api.CutoverDone,
			StoppedAt: 1000,
			Targets:   []string{"new"},
			Steps:     []api.CutoverStep{{Name: "catch up", Millis: 20}},
			Verified:  api.CutoverVerified{Equal: 2, OldestAt: 900},
		},
	}

	golden.Compare(t, "pipelines/pipeline-2.json", encodeJSON(want))
	if got := decodePipeline("shop", encodeJSON(want)); !reflect.DeepEqual(got, want) || !got.HasEnded() {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRecordWithAWayBackKeepsItsFormat(t *testing.T) {
	want := &Pipeline{
		Version:    3,
		ID:         "abcdefghij",
		File:       api.Pipeline{Name: "shop"},
		IsDeleting: true,
		Cutover:    &api.Cutover{Pipeline: "shop", State: api.CutoverRunning, WayBack: "shop-back"},
		WayBack: &Pipeline{
			ID:         "klmnopqrst",
			File:       api.Pipeline{Name: "shop-back", IsWayBack: true},
			Connectors: map[string]map[string]string{"shop-back.old": {"replica.attach": "true"}},
		},
	}

	golden.Compare(t, "pipelines/pipeline-3.json", encodeJSON(want))
	if got := decodePipeline("shop", encodeJSON(want)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func tablesIn(t *testing.T, value []byte) ([]connectapi.TableStatus, error) {
	t.Helper()
	report, err := decodeTableReport(value)
	if err != nil {
		t.Fatal(err)
	}
	return report.Tables()
}

func TestTablesRecordKeepsItsFormat(t *testing.T) {
	table := connectapi.TableStatus{
		Topic: "p.table.db.t", Table: "db.t", State: connectapi.TablePaused, Cause: "why", NeedsLoad: true,
		Barrier: 7, Approval: "a1", Rows: 1, ExpectedRows: 2, Lag: time.Second,
	}
	encode := func(count int) []byte {
		report := runtime.TableReport{Config: runtime.Fingerprint(map[string]string{"a": "b"})}
		report.Tables = slices.Repeat([]connectapi.TableStatus{table}, count)
		return encodeTables(report, Author{"w:1", 3}, time.UnixMilli(1000))
	}
	golden.Compare(t, "pipelines/tables-1.json", encode(1))
	if golden.IsUpdating() { // compressors change, so this file is only read
		golden.Compare(t, "pipelines/tables-gzip-1.json", encode(100))
	}

	for file, count := range map[string]int{"tables-1.json": 1, "tables-gzip-1.json": 100} {
		value, err := os.ReadFile("testdata/pipelines/" + file)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := tablesIn(t, value); err != nil || len(got) != count || got[count-1] != table {
			t.Errorf("%s has %+v, %v", file, got, err)
		}
	}
}

func TestTablesRecordOfALakeKeepsItsFormat(t *testing.T) {
	table := connectapi.TableStatus{Topic: "p.table.db.t", Table: "db.t", State: connectapi.TableStreaming, Taken: 9}
	table.Commits = connectapi.TableCommits{Interval: time.Minute, IsPaced: true, RewrittenBytes: 1}
	table.Files = connectapi.TableFiles{DataFiles: 2, DeleteFiles: 3, Rows: 5, DeletedRows: 4, MaintainedAtMillis: 6}
	traffic := runtime.TrafficReport{Writes: 1, Reads: 2, Deletes: 3, BytesWritten: 4, BytesRead: 5, WritesPerMinute: 6}

	value := encodeTables(runtime.TableReport{Tables: []connectapi.TableStatus{table}, Traffic: traffic}, Author{"w:1", 3}, time.UnixMilli(1000))
	report, err := decodeTableReport(value)

	golden.Compare(t, "pipelines/tables-lake-1.json", value)
	if got, _ := tablesIn(t, value); err != nil || report.Traffic != traffic || !slices.Equal(got, []connectapi.TableStatus{table}) {
		t.Errorf("it is read as %+v with %+v (%v)", got, report, err)
	}
}

func TestThousandsOfFailedTablesFitIntoARecord(t *testing.T) {
	tables := make([]connectapi.TableStatus, 5000)
	for i := range tables {
		name := fmt.Sprint("tenant_", i, ".orders")
		tables[i] = connectapi.TableStatus{Topic: "p.table." + name, Table: name, State: connectapi.TableFailed, Barrier: 1e12}
		for range 10 {
			tables[i].Cause += rand.Text()
		}
	}

	value := encodeTables(runtime.TableReport{Tables: tables}, Author{}, time.Now())

	if got, err := tablesIn(t, value); len(value) > 1e6 || err != nil || len(got) != len(tables) || got[0].Cause != tables[0].Cause[:100] {
		t.Errorf("%d bytes have %d tables: %v", len(value), len(got), err)
	}
}

func TestRecordWithSeveralServersKeepsItsFormat(t *testing.T) {
	const record = `{"version":4,"id":"abcdefghij","file":{"name":"shop","source":{"url":""},` +
		`"sources":{"eu":{"url":"db://eu/shop"}},"targets":{}},"connectors":{"shop.sources.eu":{"replica.server":"eu"}}}`

	p := decodePipeline("shop", []byte(record))

	if again := strings.TrimSpace(string(encodeJSON(p))); p.Problem != nil || again != record {
		t.Errorf("the record is stored again as %s, with the problem %v", again, p.Problem)
	}
}

func TestRecordWithColumnRulesKeepsItsFormat(t *testing.T) {
	hasRules := func(file api.Pipeline) bool {
		isForColumns := func(r api.TableRule) bool { return len(r.Columns)+len(r.Rename)+len(r.Extract) > 0 }
		return file.Targets["t"].Names != "" || slices.ContainsFunc(file.Tables, isForColumns)
	}
	for _, file := range []string{
		`{"tables":[{"match":"t","columns":["a"]}]}`,
		`{"tables":[{"match":"t","rename":{"a":"b"}}]}`,
		`{"tables":[{"match":"t","extract":{"a":{"from":"b","path":"c","type":"int"}}}]}`,
		`{"targets":{"t":{"names":"lower"}}}`,
	} {
		if p := decodePipeline("shop", []byte(`{"version":5,"file":`+file+`}`)); p.Problem != nil || !hasRules(p.File) {
			t.Errorf("%s is read as %+v", file, p)
		}
	}
}

func TestAnOlderRecordDoesNotShowThePathOfAWebhook(t *testing.T) {
	p := decodePipeline("shop", []byte(`{"version": 1, "file": {"targets": {"hook": {"url": "webhook+https://example.com/s3cr3t"}}}}`))

	if url := p.File.Targets["hook"].URL; url != "webhook+https://example.com/[hidden]" {
		t.Errorf("the URL is %s", url)
	}
}
