package compat

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// century keeps rows and tags for as long as their archive is opened.
const century = "36500d"

// storeTagAndHistory tags a table, which then gets the row that will be forgotten.
func (s *sourcesServer) storeTagAndHistory(t *testing.T) {
	s.db.exec(t, `CREATE TABLE shop.people (id INT PRIMARY KEY, name VARCHAR(20));
		INSERT INTO shop.people VALUES (1, 'Ada'), (2, 'Grace')`)
	s.apply(t, api.Pipeline{
		Name:   "people",
		Source: api.PipelineSource{URL: s.urlOf("shop")},
		Targets: map[string]api.PipelineTarget{
			"history": {URL: s.inSQLite("people"), Mode: "history", Keep: century, HasSyncedAt: true},
			"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg")},
		},
	})
	s.catchUp(t, "people")
	if job := s.tag(t, api.TagRequest{Tag: "january", Keep: century}); job.State != api.JobDone {
		t.Fatalf("the tag has failed: %+v", job)
	}

	s.db.exec(t, "INSERT INTO shop.people VALUES (42, 'forgotten'); UPDATE shop.people SET name = 'Hopper' WHERE id = 2")
	s.catchUp(t, "people")
	s.expire(t)
}

// storeUnfinishedForget returns when a job has stored its plan. The job waits for the history until unlock is called.
func (s *sourcesServer) storeUnfinishedForget(t *testing.T) (unlock func()) {
	history := s.openSQLite(t, "people")
	_, err := history.Exec("BEGIN IMMEDIATE")
	check(t, err)
	s.db.exec(t, "DELETE FROM shop.people WHERE id = 42")

	request := api.ForgetRequest{Table: "people", Keys: []map[string]string{{"id": "42"}}, IsConfirmed: true}
	job, err := s.Client().ForgetKeys(t.Context(), "people", request)
	check(t, err)
	check(t, os.WriteFile(s.workspace.path("forget-job"), []byte(job.ID), 0o600))

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := newClient(t, s.Penstock, kgo.ConsumeTopics("connect-status"))
	hasPlan := func(r *kgo.Record) bool { return bytes.Contains(r.Value, []byte(`"places"`)) }
	for !slices.ContainsFunc(client.PollFetches(ctx).Records(), hasPlan) {
		check(t, ctx.Err())
	}
	return func() { history.Close() }
}

func (s *sourcesServer) continueForget(t *testing.T, current facts) {
	job := s.awaitJob(t, string(readFile(t, s.workspace.path("forget-job"))))
	current["job forget"] = strings.TrimSpace(string(job.State) + " " + job.Problem)
	current["job expire"] = string(s.expire(t).State)

	s.db.exec(t, "UPDATE shop.people SET name = 'Lovelace' WHERE id = 1")
	s.catchUp(t, "people")

	s.addSQLite(t, current, "people", "history",
		"SELECT id, name, _op, dense_rank() OVER (ORDER BY _synced_at) AS synced FROM people")
	folder := s.workspace.path("iceberg/shop/people")
	s.addLake(t, current, "people in the lake", "SELECT * FROM iceberg_scan('"+folder+"')")
	s.addLake(t, current, "people in any file",
		"SELECT DISTINCT id FROM read_parquet('"+folder+"/**/*.parquet', union_by_name = true) WHERE id IS NOT NULL")
}

func (s *sourcesServer) continueTag(t *testing.T, current facts) {
	folder := s.workspace.path("iceberg/shop/people")
	version := bytes.TrimSpace(readFile(t, folder+"/metadata/version-hint.text"))
	metadata := readFile(t, fmt.Sprintf("%s/metadata/v%s.metadata.json", folder, version))
	snapshot := gjson.GetBytes(metadata, "refs.january.snapshot-id").Raw
	s.addLake(t, current, "people at the tag", "SELECT * FROM iceberg_scan('"+folder+"', snapshot_from_id = "+snapshot+")")

	current["job that repeats the tag"] = string(s.tag(t, api.TagRequest{Tag: "january"}).State)
	current["job that removes the tag"] = string(s.tag(t, api.TagRequest{Tag: "january", Removes: true}).State)
}

func (s *sourcesServer) tag(t *testing.T, request api.TagRequest) api.PipelineJob {
	job, err := s.Client().TagPipeline(t.Context(), "people", request)
	check(t, err)
	return s.awaitJob(t, job.ID)
}

func (s *sourcesServer) expire(t *testing.T) api.PipelineJob {
	job, err := s.Client().ExpireRows(t.Context(), "people")
	check(t, err)
	return s.awaitJob(t, job.ID)
}

func (s *sourcesServer) awaitJob(t *testing.T, id string) (job api.PipelineJob) {
	testenv.Eventually(t, patience, "the job has ended", func() bool {
		var err error
		job, err = s.Client().PipelineJob(t.Context(), "people", id)
		return err == nil && job.State != api.JobRunning
	})
	return job
}
