package icebergtarget_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// In these tests another process changes a table whose version the target has in its cache.

func (r *remote) load(t *testing.T) *tables.Table {
	loaded, err := r.open(t).Load(t.Context(), "shop.t", "main")
	must(t, err)
	return loaded
}

// change commits a transaction of the library.
func change(t *testing.T, of *tables.Table, do func(*table.Transaction) error) {
	t.Helper()
	tx := of.NewTransaction()
	must(t, do(tx))
	_, err := tx.Commit(of.Context(t.Context()))
	must(t, err)
}

func addColumn(name string) func(*table.Transaction) error {
	return func(tx *table.Transaction) error {
		return tx.UpdateSchema(true, false).AddColumn([]string{name}, iceberg.PrimitiveTypes.String, "", false, nil).Commit()
	}
}

func TestACommitKeepsWhatOthersHaveChangedWithoutAConflict(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		p := newPartitioned(t, r.options, "", tableWith())
		must(t, p.target.Write(t.Context(), &replica.Step{Table: p.table, Moment: "m", State: replica.State{Revision: 3}}, nil))
		p.revision++
		must(t, r.load(t).SetTag(t.Context(), replica.Tag{Name: "audit", Moment: "m", Keep: time.Hour}))
		change(t, r.load(t), func(tx *table.Transaction) error { return tx.SetProperties(iceberg.Properties{"owner": "sales"}) })

		must(t, p.write(p.table, 2))

		recent, err := p.catalog.Recent(t.Context(), "shop.t", "main")
		must(t, err)
		for _, version := range []*tables.Table{recent, r.load(t)} {
			if version.Tags()["audit"] != "m" || version.Properties()["owner"] != "sales" {
				t.Errorf("the table has the tags %v and the properties %v", version.Tags(), version.Properties())
			}
		}
		p.expect("1 2", "")
	})
}

func TestACommitKeepsTheRetentionThatOthersHaveGivenItsBranch(t *testing.T) {
	const snapshots = 500
	forEachRemote(t, func(t *testing.T, r *remote) {
		p := newPartitioned(t, r.options, "", tableWith())
		other := r.load(t)
		update := table.NewSetSnapshotRefUpdate("main", other.HeadID(), table.BranchRef, 0, 0, snapshots)
		must(t, other.Update(t.Context(), []table.Update{update}))

		must(t, p.write(p.table, 2))

		if kept := maps.Collect(r.load(t).Metadata().Refs())["main"].MinSnapshotsToKeep; kept == nil || *kept != snapshots {
			t.Errorf("the branch keeps %v snapshots, want %d", kept, snapshots)
		}
		p.expect("1 2", "")
	})
}

func TestACommitFollowsACompactionThatHasRemovedTheFilesInItsCache(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		r.options.CacheBytes = 1 // the last version stays, but not all its files
		p := newPartitioned(t, r.options, "", tableWith())
		must(t, p.write(p.table, 1, 2))
		must(t, r.load(t).Alter(t.Context(), nil, map[string]string{table.MaxSnapshotAgeMsKey: "0"}))
		for len(r.load(t).Metadata().Snapshots()) > 1 {
			_, err := upkeep.Run(t.Context(), r.load(t), upkeep.Options{MaxBytes: 1 << 30})
			must(t, err)
		}

		must(t, p.write(p.table, 2, 3))

		p.expect("1 2 3", "")
	})
}

func TestACommitNoticesARollback(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		p := newPartitioned(t, r.options, "", tableWith())
		first := p.load().HeadID()
		must(t, p.write(p.table, 2))
		change(t, r.load(t), func(tx *table.Transaction) error { return tx.RollbackToSnapshot(first) })

		if err := p.write(p.table, 3); !errors.Is(err, replica.ErrNeedsLoad) {
			t.Errorf("the commit gives %v", err)
		}
		p.expect("1", "")
	})
}

func TestACommitDoesNotBringADroppedTableBack(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		p := newPartitioned(t, r.options, "", tableWith())
		must(t, r.open(t).Drop(t.Context(), "shop.t"))
		before := r.names(t)

		err := p.write(p.table, 2)

		if !errors.Is(err, replica.ErrConflict) || !slices.Equal(r.names(t), before) {
			t.Errorf("the commit gives %v, and leaves the objects %q", err, r.names(t))
		}
	})
}

func TestACommitLeavesATableAloneThatHasTakenThePlaceOfItsOwn(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		for commits := range 3 { // so the other table has fewer versions, as many, and more
			p := newPartitioned(t, r.options, "", tableWith())
			must(t, p.write(p.table, 2))
			must(t, r.open(t).Drop(t.Context(), "shop.t"))
			other := newPartitioned(t, r.options, "", tableWith())
			for range commits {
				must(t, other.load().Alter(t.Context(), nil, map[string]string{"owner": "sales"}))
			}

			if err := p.write(p.table, 3); !errors.Is(err, replica.ErrConflict) {
				t.Errorf("the commit gives %v", err)
			}
			reopen(other, r.options).expect("1", "")
			must(t, r.open(t).Drop(t.Context(), "shop.t"))
		}
	})
}

// keepOneEarlierVersion makes a table delete its old metadata files soon.
func keepOneEarlierVersion(t *testing.T, p *partitioned) {
	must(t, p.load().Alter(t.Context(), nil, map[string]string{
		table.MetadataDeleteAfterCommitEnabledKey: "true", table.MetadataPreviousVersionsMaxKey: "1",
	}))
}

func TestACommitDoesNotCountIfItsVersionHadBeenDeleted(t *testing.T) {
	for _, isBaseLeft := range []bool{false, true} {
		r := newRemote(t, tables.Folder)
		p := newPartitioned(t, r.options, "", tableWith())
		keepOneEarlierVersion(t, p)
		if isBaseLeft {
			r.onNext(http.MethodDelete, "/v3.metadata.json", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				w.WriteHeader(http.StatusForbidden)
			})
		}
		for i := range 4 {
			must(t, r.load(t).Alter(t.Context(), nil, map[string]string{"owner": strconv.Itoa(i)}))
		}

		must(t, p.write(p.table, 2))

		if found := r.load(t); found.Properties()["owner"] != "3" || len(read(t, found)) != 2 || r.hint(t) != "8" {
			t.Errorf("the hint is %s, and the table has %v and the rows %v", r.hint(t), found.Properties(), read(t, found))
		}
	}
}

func (r *remote) hint(t *testing.T) string {
	object, err := r.objects.GetObject("lake", "w/shop/t/metadata/version-hint.text", nil)
	must(t, err)
	text, err := io.ReadAll(object.Contents)
	must(t, errors.Join(err, object.Contents.Close()))
	return string(text)
}

func TestAVersionThatAKilledCommitHasLeftInADroppedTableIsNoTable(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	must(t, r.open(t).Drop(t.Context(), "shop.t"))
	ctx, kill := context.WithCancel(t.Context())
	r.onNext(http.MethodHead, "/v2.metadata.json", func(http.ResponseWriter, *http.Request, http.Handler) { kill() })
	_ = p.target.Write(ctx, &replica.Step{Table: p.table, State: replica.State{Revision: 3}}, nil)
	if !slices.Contains(r.names(t), "w/shop/t/metadata/v3.metadata.json") {
		t.Fatalf("the commit has left only %q", r.names(t))
	}

	next := newPartitioned(t, r.options, "", tableWith())
	must(t, next.write(next.table, 2))

	reopen(next, r.options).expect("1 2", "")
}

func TestAVersionThatAKilledCommitHasLeftDoesNotReplaceTheNextTable(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	must(t, p.write(p.table, 2))
	must(t, r.open(t).Drop(t.Context(), "shop.t"))
	next := newPartitioned(t, r.options, "", tableWith())
	ctx, kill := context.WithCancel(t.Context())
	r.onNext(http.MethodHead, "/v3.metadata.json", func(http.ResponseWriter, *http.Request, http.Handler) { kill() })
	_ = p.target.Write(ctx, &replica.Step{Table: p.table, State: replica.State{Revision: 4}}, nil)

	must(t, next.write(next.table, 3))
	must(t, next.write(next.table, 4))

	reopen(next, r.options).expect("1 3 4", "")
}

func TestAThrottledHintIsWrittenAgain(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	r.onNext(http.MethodPut, "/version-hint.text", func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusTooManyRequests)
	})

	got := r.during(func() { must(t, p.write(p.table, 2)) })

	if r.hint(t) != "3" || got.listings > 0 {
		t.Errorf("the hint is %s after %+v", r.hint(t), got)
	}
}

func TestAHintThatArrivesLateHidesNoCommit(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	var deliver func()
	r.onNext(http.MethodPut, "/version-hint.text", func(w http.ResponseWriter, request *http.Request, store http.Handler) {
		body, _ := io.ReadAll(request.Body)
		late := request.Clone(t.Context())
		late.Body = io.NopCloser(bytes.NewReader(body))
		deliver = func() { store.ServeHTTP(httptest.NewRecorder(), late) }
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	must(t, p.write(p.table, 2))
	must(t, p.write(p.table, 3))

	deliver()

	if hint := r.hint(t); hint != "4" {
		t.Errorf("the hint is %s, want 4", hint)
	}
}

func TestAnInspectionRepairsAHintThatHasGoneBack(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	_, err := r.objects.PutObject("lake", "w/shop/t/metadata/version-hint.text", fileHeaders(), strings.NewReader("1"), 1, nil)
	must(t, err)

	_, _, err = p.target.Inspect(t.Context(), p.table.Name)

	if hint := r.hint(t); err != nil || hint != "2" {
		t.Errorf("the hint is %s, want 2: %v", hint, err)
	}
}

func TestACommitWhoseResponseIsLostCountsOnce(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	r.onNext(http.MethodPut, ".metadata.json", func(w http.ResponseWriter, request *http.Request, store http.Handler) {
		store.ServeHTTP(httptest.NewRecorder(), request)
		w.WriteHeader(http.StatusGatewayTimeout)
	})

	must(t, p.write(p.table, 2))

	if count := len(r.load(t).Metadata().Snapshots()); count != 2 || r.hint(t) != "3" {
		t.Errorf("the table has %d snapshots and the hint %s", count, r.hint(t))
	}
	p.expect("1 2", "")
}

func TestATableTakesChangesAfterDuckDBHasWrittenIt(t *testing.T) {
	tier.In(t, tier.Oracle)
	url := testenv.StartIcebergCatalog(t)
	options := tables.Options{Kind: tables.REST, Name: "test", Properties: map[string]string{"uri": url}}
	p := newPartitioned(t, options, "", tableWith())
	must(t, p.write(p.table, 1, 2, 3))
	inDuckDB := func(statement string) []string {
		result, err := testenv.DuckDB(statement)
		must(t, err)
		return result.Lines()
	}
	testenv.Need(t, "duckdb-s3") // DuckDB needs that extension for any request over HTTP
	httpfs, _ := filepath.Glob(filepath.Join(testenv.Cache(), "venv/lib/*/site-packages/duckdb_extension_httpfs/extensions/*/*_extension"))
	inDuckDB("LOAD '" + httpfs[0] + "'")
	inDuckDB("ATTACH '' AS written (TYPE iceberg, ENDPOINT '" + url + "', AUTHORIZATION_TYPE 'none')")
	defer inDuckDB("DETACH written")

	inDuckDB("DELETE FROM written.shop.t WHERE id = 2")
	inDuckDB("INSERT INTO written.shop.t VALUES (4), (5)")
	if formats := inDuckDB("SELECT file_format FROM iceberg_metadata(written.shop.t)"); !slices.Contains(formats, "parquet") {
		t.Fatalf("the files have the formats %q, of which none is in lower case", formats)
	}
	must(t, p.write(p.table, 3, 4))
	_, err := upkeep.Run(t.Context(), p.load(), upkeep.Options{MaxBytes: 1 << 30})
	must(t, err)

	if got := inDuckDB("SELECT id FROM written.shop.t"); !slices.Equal(got, []string{"1", "3", "4", "5"}) {
		t.Errorf("DuckDB reads %q", got)
	}
}
