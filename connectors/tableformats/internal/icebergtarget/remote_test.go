package icebergtarget_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// remote is a catalog whose tables are in gofakes3. It counts the requests to the store.
type remote struct {
	options tables.Options
	objects *s3mem.Backend

	mu        sync.Mutex
	counts    requests
	intercept func(w http.ResponseWriter, r *http.Request, store http.Handler) (isHandled bool) // may be nil
}

type requests struct{ writes, listings, reads, fileReads int }

func newRemote(t *testing.T, kind string) *remote {
	r := &remote{objects: s3mem.New()}
	must(t, r.objects.CreateBucket("lake"))
	store := gofakes3.New(r.objects).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		request.Header.Del("X-Amz-Checksum-Crc32c") // the store would send it with each part of the object
		if intercept := r.count(request); intercept == nil || !intercept(w, request, store) {
			store.ServeHTTP(w, request)
		}
	}))
	t.Cleanup(server.Close)

	r.options = tables.Options{Kind: kind, Name: "test", Properties: map[string]string{
		"warehouse": "s3://lake/w", "s3.endpoint": server.URL, "s3.access-key-id": "id", "s3.secret-access-key": "secret",
	}}
	if kind == tables.REST {
		catalog := httptest.NewServer(&restCatalog{tables: map[string]restTable{}, objects: r.objects})
		t.Cleanup(catalog.Close)
		r.options.Properties["uri"] = catalog.URL
	}
	return r
}

func forEachRemote(t *testing.T, test func(*testing.T, *remote)) {
	for _, kind := range []string{tables.Folder, tables.REST} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newRemote(t, kind))
		})
	}
}

func (r *remote) count(request *http.Request) func(http.ResponseWriter, *http.Request, http.Handler) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case request.URL.Query().Has("list-type"):
		r.counts.listings++
	case request.Method == http.MethodPut:
		r.counts.writes++
	case request.Method == http.MethodGet:
		r.counts.fileReads++
		fallthrough
	case request.Method == http.MethodHead:
		r.counts.reads++
	}
	return r.intercept
}

// during returns the requests that a function causes.
func (r *remote) during(do func()) requests {
	r.mu.Lock()
	r.counts = requests{}
	r.mu.Unlock()

	do()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// onNext has handle respond to the next request with a method whose path has an end.
func (r *remote) onNext(method, end string, handle func(http.ResponseWriter, *http.Request, http.Handler)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.intercept = func(w http.ResponseWriter, request *http.Request, store http.Handler) bool {
		if request.Method != method || !strings.HasSuffix(request.URL.Path, end) {
			return false
		}

		r.mu.Lock()
		r.intercept = nil
		r.mu.Unlock()
		handle(w, request, store)
		return true
	}
}

// open returns the catalog as another process has it.
func (r *remote) open(t *testing.T) *tables.Catalog {
	catalog, err := tables.Open(t.Context(), r.options)
	must(t, err)
	t.Cleanup(func() { must(t, catalog.Close()) })
	return catalog
}

// fileHeaders returns what the store needs of an object that is put into it without a request.
func fileHeaders() map[string]string {
	return map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
}

// names returns those of all objects.
func (r *remote) names(t *testing.T) (names []string) {
	listed, err := r.objects.ListBucket("lake", nil, gofakes3.ListBucketPage{})
	must(t, err)
	for _, object := range listed.Contents {
		names = append(names, object.Key)
	}
	return names
}

// restCatalog stands in for a REST catalog, since there is none in Go.
type restCatalog struct {
	mu      sync.Mutex
	tables  map[string]restTable
	created int
	objects *s3mem.Backend
}

type restTable struct {
	Location string         `json:"metadata-location"`
	Metadata table.Metadata `json:"metadata"`
}

type restRequest struct {
	Name                string
	Schema              *iceberg.Schema
	Spec                *iceberg.PartitionSpec `json:"partition-spec"`
	Order               *table.SortOrder       `json:"write-order"`
	Properties          iceberg.Properties
	Requirements        table.Requirements
	Updates             table.Updates
	Source, Destination struct {
		Namespace []string
		Name      string
	}
}

func (c *restCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body restRequest
	_ = json.NewDecoder(r.Body).Decode(&body) // not all requests have one
	c.mu.Lock()
	defer c.mu.Unlock()

	status, response := c.respond(r, body)
	if status >= http.StatusBadRequest {
		response = map[string]any{"error": map[string]any{"code": status, "message": fmt.Sprint(response), "type": "Exception"}}
	}
	if w.WriteHeader(status); response != nil {
		_ = json.NewEncoder(w).Encode(response)
	}
}

func (c *restCatalog) respond(r *http.Request, body restRequest) (status int, response any) {
	path := strings.TrimPrefix(r.URL.Path, "/v1/namespaces/")
	found, exists := c.tables[path]
	switch {
	case path == "/v1/tables/rename":
		from := body.Source.Namespace[0] + "/tables/" + body.Source.Name
		c.tables[body.Destination.Namespace[0]+"/tables/"+body.Destination.Name] = c.tables[from]
		delete(c.tables, from)
		return http.StatusNoContent, nil
	case !strings.Contains(path, "/tables"):
		return http.StatusOK, map[string]any{"defaults": map[string]string{}, "overrides": map[string]string{}}
	case strings.HasSuffix(path, "/tables"):
		return c.create(path+"/"+body.Name, body)
	case !exists:
		return http.StatusNotFound, "no such table"
	case r.Method == http.MethodDelete:
		delete(c.tables, path)
		return http.StatusNoContent, nil
	case r.Method != http.MethodPost:
		return http.StatusOK, found
	}

	isUnmet := func(requirement table.Requirement) bool { return requirement.Validate(found.Metadata) != nil }
	if slices.ContainsFunc(body.Requirements, isUnmet) {
		return http.StatusConflict, "a requirement is not met"
	}
	updated, err := table.UpdateTableMetadata(found.Metadata, body.Updates, found.Location)
	if err != nil {
		return http.StatusBadRequest, err
	}
	return c.store(path, updated)
}

func (c *restCatalog) create(path string, body restRequest) (status int, response any) {
	if _, exists := c.tables[path]; exists {
		return http.StatusConflict, "the table exists"
	}

	order := table.UnsortedSortOrder
	if body.Order != nil {
		order = *body.Order
	}
	created, err := table.NewMetadata(body.Schema, body.Spec, order, fmt.Sprint("s3://lake/w/", c.created), body.Properties)
	if err != nil {
		return http.StatusBadRequest, err
	}
	return c.store(path, created)
}

func (c *restCatalog) store(path string, metadata table.Metadata) (status int, response any) {
	c.created++
	c.tables[path] = restTable{fmt.Sprintf("%s/metadata/%d.metadata.json", metadata.Location(), c.created), metadata}
	text, err := json.Marshal(metadata)
	if err == nil {
		name := strings.TrimPrefix(c.tables[path].Location, "s3://lake/")
		_, err = c.objects.PutObject("lake", name, fileHeaders(), bytes.NewReader(text), int64(len(text)), nil)
	}
	if err != nil {
		return http.StatusInternalServerError, err
	}
	return http.StatusOK, c.tables[path]
}
