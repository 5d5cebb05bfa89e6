package cdc

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// passToEngine does what a signal asks of table streams.
func (h *signalHandler) passToEngine(e *source.Engine, signal *signal) error {
	e.NoteSignal()
	switch signal.Type {
	case logMessage:
		return nil
	case executeSnapshot:
		return h.requestLoads(e, signal)
	case streamformat.SignalType:
	default:
		return fmt.Errorf("its type %q does not apply to table streams", signal.Type)
	}

	switch request := signal.Data.Signal; request.Action {
	case streamformat.ActionBarrier:
		e.Barriers.Request(request.Barrier, request.Topics...)
	case streamformat.ActionLoad:
		r := load.Request{Targets: request.Targets, Reason: request.Reason, Scope: request.Scope}
		r.IsOptional = request.IsOptional
		if request.MayCompare {
			r.Compares = load.ComparesAny
		}
		e.Loads().Request(request.Topics, r)
	case streamformat.ActionResume:
		if len(request.Topics) == 0 {
			e.Statuses.AcceptReplacement()
		} else {
			e.Streams().Resume(request.Topics)
		}
	case streamformat.ActionApprove:
		e.Streams().Approve(request.Topics, request.Columns)
	default:
		return fmt.Errorf("its action %q is not known", request.Action)
	}
	return nil
}

// requestLoads handles one of Debezium's snapshot signals.
func (h *signalHandler) requestLoads(e *source.Engine, signal *signal) error {
	var tables []sourcedb.TableID
	for _, t := range e.Tables.All() {
		tables = append(tables, t.ID)
	}

	jobs, err := signal.jobs(tables, h.driver.settings.namespace)
	if slices.ContainsFunc(jobs, func(job sourcedb.Job) bool { return job.Condition != "" }) {
		return errors.New("a table stream loads whole tables, so the signal can't have a condition")
	}
	for _, job := range jobs {
		e.Loads().RequestTable(job.Table.TableName(), "a user has asked for it")
	}
	return err
}

// UnmarshalJSON reads the data of a signal of any type.
func (d *signalData) UnmarshalJSON(text []byte) error {
	type plain signalData
	_ = json.Unmarshal(text, &d.Signal) // in signals of other types, its members may mean anything
	return json.Unmarshal(text, (*plain)(d))
}
