package pipelines

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// addLogins copies the URLs of a pipeline file into a request for a way back. The URLs that the server has stored lack
// the passwords.
func addLogins(request *api.CutoverRequest, file, stored api.Pipeline) error {
	if !request.Reverses {
		return nil
	}

	name, err := pipelinefile.NewDatabaseOf(stored)
	if err != nil {
		return exit.UsageErrorf("--reverse: %v", err)
	}

	for _, target := range file.Targets {
		if pipelinefile.IsSamePlace(target.URL, stored.Targets[name].URL) {
			request.SourceURL, request.TargetURL = file.Source.URL, target.URL
		}
	}
	return nil
}

// describeWayBack returns instructions to run, use and delete the way back of a cutover. dataDir is empty if the server
// keeps running.
func describeWayBack(name, dataDir string) string {
	text, where := "\nPipeline "+name+" keeps the old database current.\n", ""
	if dataDir != "" {
		where = " --data-dir " + pipelineclient.ShellQuoted(dataDir)
		text = fmt.Sprintf("\nPipeline %s keeps the old database current. Unless a server has it, run it now:\n"+
			"  penstock sync --pipeline %[1]s%s\n", name, where)
	}
	return text + fmt.Sprintf(`It misses no write as long as the new server keeps its log. MySQL does so for binlog_expire_logs_seconds. PostgreSQL
does so up to max_slot_wal_keep_size, and by default until its disk is full.
To move the application back, stop it and run:
  penstock pipeline cutover %[1]s%[2]s
To give up the way back, and drop its replication slot:
  penstock pipeline delete %[1]s%[2]s --yes
`, name, where)
}

// planWayBack returns the pipeline that a cutover with --reverse would start, and its plan.
func (s *session) planWayBack(
	ctx context.Context, file api.Pipeline, forward api.PipelinePlan,
) (api.Pipeline, api.PipelinePlan, error) {
	if len(forward.Problems) > 0 {
		return file, forward, nil
	}

	back, err := pipelinefile.Reverse(file, forward.Tables)
	if err != nil {
		return file, forward, exit.Errorf(exit.Finding, "there would be no way back: %w", err)
	}

	plan, err := s.Worker.PlanPipeline(ctx, back)
	if !forward.Exists {
		plan.Warnings = append(plan.Warnings, api.PlanMessage{Message: "only the tables that the new database has are checked: " +
			"run this again with the pipeline's data directory when the tables are loaded"})
	}
	return back, plan, err
}
