package mysql

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// showWorkTables names the server's tables that are skipped as work tables, since one may be an ordinary table.
func (t *task) showWorkTables() error {
	skipped, err := t.tablesWhere(t.settings.SkipsAsWorkTable)
	if err != nil {
		return err
	}
	if t.status.ShowWorkTables(skipped); t.replicas == nil {
		return nil
	}
	return t.showOmissions(skipped)
}

// observeWorkTables logs the work tables that a statement names. They may be gone before the status shows them.
func (s *stream) observeWorkTables(statement *schema.Statement) {
	for _, id := range statement.Tables {
		if s.settings.SkipsAsWorkTable(id) {
			s.status.WarnOfWorkTable(schema.ToCDC(id))
			s.areWorkTablesShown = false
		}
	}

	if isAboutDatabase := len(statement.Tables) == 0; isAboutDatabase {
		s.areWorkTablesShown = false
	}
}

// dropJobsOfWorkTables removes the jobs that have followed a table to the name under which a tool retires it.
func (t *task) dropJobsOfWorkTables() {
	isSkipped := func(job sourcedb.Job) bool { return t.settings.SkipsAsWorkTable(schema.FromCDC(job.Table)) }
	t.offset.ConsistentJobs = slices.DeleteFunc(t.offset.ConsistentJobs, isSkipped)
	t.offset.IncrementalJobs = slices.DeleteFunc(t.offset.IncrementalJobs, isSkipped)
}
