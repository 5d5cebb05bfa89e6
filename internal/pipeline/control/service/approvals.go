package service

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// ApproveColumns lets the targets get some columns that wait for an approval. That reveals values as an edit of the rules does, so
// it needs the same permission. Each column must be waiting in one of the tables, so that nobody approves a later one unseen.
// If a table's report does not list all its waiting columns, its source gets each name, and ignores those that do not wait.
func (e *editor) ApproveColumns(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error) {
	result := api.PipelineResult{Name: name, Result: "approved"}
	if len(request.Tables) == 0 || len(request.Columns) == 0 || len(request.Targets) > 0 {
		return result, errs.Errorf(errs.Invalid, "An approval needs tables and columns, and counts for all targets")
	}

	return result, e.alter(ctx, name, func(p topics.Pipeline) error {
		if err := e.require(ctx, access.AlterConfigs, access.Connector, connectorsOf(p)...); err != nil {
			return err
		}
		tables, _, err := selectIn(e.flows.observe(e.flows.membersOf(p)), request)
		if err != nil {
			return err
		}

		var signals []streamformat.Signal
		unknown := slices.Clone(request.Columns)
		for _, table := range tables {
			signal := streamformat.Signal{Action: streamformat.ActionApprove, Topics: []string{table.Topic}}
			report := streamformat.DecodeColumnReport(table.Columns)
			for _, column := range request.Columns {
				isListed := slices.ContainsFunc(report.Waiting, func(c streamformat.WaitingColumn) bool { return c.Name == column })
				if isListed || report.MoreWaiting > 0 {
					signal.Columns = append(signal.Columns, column)
					unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == column })
				}
			}
			if len(signal.Columns) > 0 {
				signals = append(signals, signal)
			}
		}

		if len(unknown) > 0 {
			return errs.Errorf(errs.Invalid, "No column %.100q waits for an approval there. "+
				"penstock pipeline status %s names the columns that do", unknown[0], name)
		}
		return e.flows.signal(ctx, p, signals...)
	})
}
