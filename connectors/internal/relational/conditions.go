package relational

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// These are the codes of the conditions that both sources report, besides those of the driver.
const (
	CodeChangesSkipped    = "changes-skipped"
	CodeEarlierRun        = "earlier-run"
	CodeKeyChanged        = "key-changed"
	CodeLogLost           = "log-lost"
	CodeMasksInherited    = "masks-inherited"
	CodeSnapshotNeeded    = "snapshot-needed"
	CodeTableDropped      = "table-dropped"
	CodeTableRenamed      = "table-renamed"
	CodeTableRewritten    = "table-rewritten"
	CodeTableTruncated    = "table-truncated"
	CodeValueReplaced     = "value-replaced"
	CodeWorkTablesSkipped = "work-tables-skipped"
)

// These remedies need no arguments. NoRemedy leaves it to the message.
var (
	NoRemedy = connectapi.Remedy{}
	Resync   = connectapi.Remedy{Action: connectapi.ActionResync}              // for rows that are missing or old
	Rebuild  = connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot} // also for rows that should be gone
)

// Configure returns the remedy that changes a setting.
func Configure(key, value string) connectapi.Remedy {
	return connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{key: value}}
}

// Run returns the remedy of running a statement, or none if that is empty.
func Run(statement string) connectapi.Remedy {
	if statement == "" {
		return NoRemedy
	}
	return connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: statement}
}

// ReplaceCommand returns the command for the remedy [Rebuild]. It works for every sink that applies truncations.
func ReplaceCommand(connector, table string) string {
	return cdc.SnapshotCommand(connector, table) + " --replace"
}

// Status is the driver's status, with the wording of conditions. It is safe for concurrent use.
type Status struct {
	*cdc.Status
	Connector string // its name

	// IsReplica hides the conditions about rows that consumers lack, since table streams make up for those by loads.
	IsReplica bool
}

// ShowLoss reports that data is missing, wrong or exposed.
func (s *Status) ShowLoss(code string, subject connectapi.Subject, remedy connectapi.Remedy, message string) {
	isOther := func(c connectapi.Condition) bool {
		return c.Code == code && c.Subject == subject && c.Message != message
	}
	if s.Has(code, subject) && slices.ContainsFunc(s.Conditions(), isOther) { // Set only logs new conditions
		s.Warn(cdc.Warning{Subject: subject.Table, Message: message})
	}

	s.Set(connectapi.Condition{
		Code:     code,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  message,
		Remedy:   remedy,
	})
}

// ShowTaskLoss is ShowLoss for the task as a whole.
func (s *Status) ShowTaskLoss(code string, remedy connectapi.Remedy, format string, args ...any) {
	if s.IsReplica {
		return
	}

	message := fmt.Sprintf(format, args...)
	if remedy.Action == connectapi.ActionRebuildFromSnapshot {
		message += ". To truncate all tables in the sinks and fill them again, run " + ReplaceCommand(s.Connector, cdc.AllTables)
	}
	s.ShowLoss(code, connectapi.Subject{}, remedy, message)
}

// ShowWrongRows reports that consumers may have wrong rows of a table.
func (s *Status) ShowWrongRows(code string, table sourcedb.TableID, remedy connectapi.Remedy, cause string) {
	if s.IsReplica {
		return
	}

	message := fmt.Sprintf("%s: %s. Consumers may have wrong rows", table, cause)
	switch remedy.Action {
	case connectapi.ActionResync:
		message += ". To send them again, run " + cdc.SnapshotCommand(s.Connector, table.String())
	case connectapi.ActionRebuildFromSnapshot:
		message += ". To truncate the table in the sinks and fill it again, run " + ReplaceCommand(s.Connector, table.String())
	}
	s.ShowLoss(code, connectapi.Subject{Table: table.String()}, remedy, message)
}

// ShowOrphanedRows reports that consumers keep the rows of a table that no snapshot can read, since it is gone or not captured.
func (s *Status) ShowOrphanedRows(code string, table sourcedb.TableID, cause string) {
	s.ShowWrongRows(code, table, NoRemedy, cause+". Remove its rows from the targets. If it comes back, as in a restore, run "+
		ReplaceCommand(s.Connector, table.String())+" instead")
}

// ResolveReplaced withdraws the conditions about the rows of a table when a job has replaced them all. own has the codes that
// only one source reports.
func (s *Status) ResolveReplaced(job sourcedb.Job, own ...string) {
	if !job.Replaces {
		return
	}

	shared := []string{
		CodeKeyChanged, CodeSnapshotNeeded, CodeTableDropped, CodeTableRenamed, CodeTableRewritten, CodeTableTruncated,
		cdc.CodeSnapshotIncomplete,
	}
	for _, code := range slices.Concat(shared, own) {
		s.Resolve(connectapi.Resolution{Code: code, Subject: connectapi.Subject{Table: job.Table.String()}})
	}
}

// ShowLossOfTables is ShowLoss for each of some tables, or if they are many, for the task. message gets their names.
func (s *Status) ShowLossOfTables(code string, tables []string, remedy connectapi.Remedy, message func(string) string) {
	const maxSingle = 10
	if s.IsReplica {
		return
	}
	if len(tables) <= maxSingle {
		for _, table := range tables {
			s.ShowLoss(code, connectapi.Subject{Table: table}, remedy, message(table))
		}
		return
	}

	if remedy.Action == connectapi.ActionResync { // it needs a table
		remedy = NoRemedy
	}
	names := fmt.Sprintf("%d tables: %.500s", len(tables), strings.Join(tables, ", "))
	s.ShowLoss(code, connectapi.Subject{}, remedy, message(names))
}

// SetWarning shows a warning about the task as a whole. An empty message ends it.
func (s *Status) SetWarning(code string, remedy connectapi.Remedy, message string) {
	if message == "" {
		s.Clear(code, connectapi.Subject{})
		return
	}
	s.Set(connectapi.Condition{Code: code, Severity: connectapi.SeverityWarning, Message: message, Remedy: remedy})
}

// ShowWorkTables names the tables of which [Settings.SkipsWorkTable] holds, since one may be an ordinary table.
func (s *Status) ShowWorkTables(skipped []sourcedb.TableID) {
	s.SetWarning(CodeWorkTablesSkipped, NoRemedy, describeWorkTables(skipped))
}

// OmitWorkTables returns the omissions of a pipeline for the tables that are skipped as work tables.
func OmitWorkTables(skipped []sourcedb.TableID) (omissions []sourcedb.Omission) {
	const reason = "such a name belongs to the work tables of migration tools. List an ordinary table in table.independent.list"
	for _, id := range skipped {
		omissions = append(omissions, sourcedb.Omission{Table: id, Reason: reason})
	}
	return omissions
}

// ShowInheritedMasks names the columns that only a former name hides, if there are any.
func (s *Status) ShowInheritedMasks(rules *ColumnRules) {
	if text := rules.describeInherited(); text != "" {
		s.ShowLoss(CodeMasksInherited, connectapi.Subject{Table: rules.id.String()}, NoRemedy, text)
	}
}

// ShowDebeziumsSnapshot reports that an offset of Debezium has a snapshot that the task can't finish.
func (s *Status) ShowDebeziumsSnapshot() {
	s.ShowTaskLoss(cdc.CodeSnapshotIncomplete, NoRemedy,
		"a snapshot that a signal has started in Debezium is not continued; send the signal again")
}

// ShowCancelledSnapshot reports that the first snapshot leaves some jobs undone.
func (s *Status) ShowCancelledSnapshot(jobs cdc.Jobs) {
	var tables []string
	for _, job := range jobs {
		tables = append(tables, job.Table.String())
	}

	s.ShowLossOfTables(cdc.CodeSnapshotIncomplete, tables, Resync, func(names string) string {
		return fmt.Sprintf("the snapshot is not finished, because snapshot.mode was changed. To send the missing rows, "+
			"run penstock connector snapshot %s with %s", s.Connector, names)
	})
}

// Findings collects the errors and warnings of a validation.
type Findings []error

// Refuse adds an error about a key.
func (f *Findings) Refuse(key, format string, args ...any) {
	*f = append(*f, connectapi.ConfigError(key, fmt.Errorf(format, args...)))
}

// Warn adds a warning about a key.
func (f *Findings) Warn(key, format string, args ...any) {
	*f = append(*f, &connectapi.ConfigWarning{Key: key, Text: fmt.Sprintf(format, args...)})
}

// Succeeded reports whether err is nil, and adds it otherwise.
func (f *Findings) Succeeded(err error) bool {
	if err != nil {
		*f = append(*f, err)
	}
	return err == nil
}
