package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestNeitherARestartNorALockMisnamesATable(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fill("free", 3)
	db.fill("locked", 3)
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.apply()
	s.await("the tables are loaded", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 2 })

	must(t, s.Stop())
	s.Start(t)
	s.await("the tables stream again", func(status api.PipelineStatus) bool {
		if status.Counts[api.TableLoading] > status.StartingTables {
			t.Errorf("after a restart, the pipeline is %s with the tables %v", status.State, status.Counts)
		}
		return status.State == api.TableStreaming
	})

	holder, err := copied.BeginTx(t.Context(), nil)
	must(t, err)
	defer holder.Rollback()
	var session int
	must(t, holder.QueryRowContext(t.Context(), "SELECT pg_backend_pid()").Scan(&session))
	_, err = holder.ExecContext(t.Context(), "LOCK TABLE locked")
	must(t, err)
	db.exec("UPDATE locked SET n = 1; UPDATE free SET n = 1")

	status := s.await("the locked table is paused", func(status api.PipelineStatus) bool { return status.Counts[api.TablePaused] == 1 })
	state := stateOf(status, "locked", "copy")
	isExplained := strings.Contains(state.Cause, fmt.Sprintf("session %d ", session)) && strings.Contains(state.Cause, "retries by itself")
	if !isExplained || state.VisibleRows != api.RowsComplete || state.Remedy != "" {
		t.Errorf("the state of the locked table is %+v", state)
	}
	if printed := s.command("pipeline", "status"); !strings.Contains(printed, "Pipeline shop has problems: 1 paused, 1 streaming.") {
		t.Errorf("the status is:\n%s", printed)
	}

	must(t, holder.Rollback())
	s.awaitValue(copied.DB, "SELECT sum(n) FROM locked", 3)
}
