package lakeproxy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/linkedin/goavro/v2"
)

const (
	listSchema     = `{"type": "record", "name": "file", "fields": [{"name": "manifest_path", "type": "string"}]}`
	manifestSchema = `{"type": "record", "name": "entry", "fields": [
		{"name": "status", "type": "int"},
		{"name": "data_file", "type": {"type": "record", "name": "file", "fields": [
			{"name": "content", "type": "int"},
			{"name": "partition", "type": "int"},
			{"name": "upper_bounds", "type": ["null", {"type": "array", "items": {"type": "record", "name": "bound", "fields": [
				{"name": "key", "type": "int"}, {"name": "value", "type": "bytes"}]}}]}]}}]}`
)

type request struct{ method, path, body string }

// send passes requests through a proxy to a store that accepts everything.
func send(t *testing.T, requests ...request) (counts Counts, commits []Commit) {
	t.Helper()
	store := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	defer store.Close()
	watcher := NewWatcher("v", func(c Commit) {
		c.At = time.Time{}
		commits = append(commits, c)
	})
	proxy, err := Start(store.URL, 0, watcher)
	if err != nil {
		t.Fatal(err)
	}

	for _, r := range requests {
		httpRequest, _ := http.NewRequest(r.method, proxy.URL+r.path, strings.NewReader(r.body))
		response, err := http.DefaultClient.Do(httpRequest)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}

	proxy.Close()
	watcher.Close()
	if err := watcher.Err(); err != nil {
		t.Fatal(err)
	}
	return proxy.Counts(), commits
}

func avroFile(t *testing.T, schema string, records ...any) string {
	t.Helper()
	var file bytes.Buffer
	header := map[string][]byte{"schema": []byte(`{"fields": [{"id": 2, "name": "v"}]}`)}
	w, err := goavro.NewOCFWriter(goavro.OCFConfig{W: &file, Schema: schema, CompressionName: "deflate", MetaData: header})
	if err == nil {
		err = w.Append(records)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func entry(status, content, partition int, highest uint32) avroRecord {
	bounds := []any{avroRecord{"key": 2, "value": binary.LittleEndian.AppendUint32(nil, highest)}}
	file := avroRecord{"content": content, "partition": partition, "upper_bounds": goavro.Union("array", bounds)}
	return avroRecord{"status": status, "data_file": file}
}

func TestListingsCostAsWritesAndDeletionsNothing(t *testing.T) {
	counts, _ := send(t,
		request{"PUT", "/b/t/data/a.parquet", "12345"},
		request{"GET", "/b?list-type=2&prefix=t", ""},
		request{"HEAD", "/b/t/metadata/v1.metadata.json", ""},
		request{"POST", "/b?delete", "<Delete/>"},
	)

	if counts.Writes() != 2 || counts.Reads() != 1 || counts.Total() != 4 || counts.BytesWritten != 5 {
		t.Errorf("the proxy has counted %v, with %d bytes", counts, counts.BytesWritten)
	}
}

func TestIcebergCommitInFolderIsVisibleWithItsHint(t *testing.T) {
	const folder = "/b/shop/orders/metadata/"
	manifest := avroFile(t, manifestSchema, entry(1, 0, 1, 7), entry(1, 1, 1, 99), entry(0, 0, 2, 5), entry(2, 0, 1, 99))
	commit := []request{
		{"PUT", folder + "list.avro", avroFile(t, listSchema, avroRecord{"manifest_path": "s3:/" + folder + "m.avro"})},
		{"PUT", folder + "m.avro", manifest},
		{
			"PUT", folder + "v2.metadata.json",
			`{"current-snapshot-id": 4, "snapshots": [{"snapshot-id": 4, "manifest-list": "s3:/` + folder + `list.avro"}]}`,
		},
	}

	_, withoutHint := send(t, commit...)
	_, withHint := send(t, append(commit, request{"PUT", folder + "version-hint.text", "2"})...)

	want := []Commit{{Table: "orders", Snapshot: 4, Highest: 7, Files: 3, MostFiles: 2}}
	if len(withoutHint) > 0 || !slices.Equal(withHint, want) {
		t.Errorf("the commits are %v without the hint, and %v with it", withoutHint, withHint)
	}
}

func TestDeltaFileStaysWhenItGetsDeletionVector(t *testing.T) {
	const log = "/b/shop/orders/_delta_log/%020d.json"
	const add = `{"add": {"path": "a.parquet", "stats": "{\"maxValues\": {\"v\": 7}}"%s}}`
	const remove = `{"remove": {"path": "a.parquet"}}`

	_, commits := send(t,
		request{"PUT", fmt.Sprintf(log, 0), fmt.Sprintf(add, "")},
		request{"PUT", fmt.Sprintf(log, 1), fmt.Sprintf(add, `, "deletionVector": {"offset": 1}`) + remove},
	)

	want := []Commit{{Table: "orders", Highest: 7, Files: 1, MostFiles: 1}, {Table: "orders", Highest: 7, Files: 2, MostFiles: 2}}
	if !slices.Equal(commits, want) {
		t.Errorf("the commits are %v", commits)
	}
}
