package pipelines

import (
	"fmt"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

// describeBacklog returns a line about the budget for waiting changes, unless they are too few to matter.
func describeBacklog(b api.PipelineBacklog) []string {
	const megabyte = 1_000_000
	var line string
	switch retention := time.Duration(b.RetentionMillis) * time.Millisecond; {
	case retention > 0:
		line = fmt.Sprintf("backlog: the oldest waiting change has used %.0f %% of its topic's retention of %s",
			100*b.UsedRatio, retention)
	case b.Bytes >= megabyte || b.UsedRatio >= 0.01:
		line = fmt.Sprintf("backlog: %d MB of changes wait, and all pipelines together use %.0f %% of the budget of %d MB",
			b.Bytes/megabyte, 100*b.UsedRatio, b.BudgetBytes/megabyte)
	default:
		return nil
	}

	if b.LeftMillis > 0 {
		line += ". At the present rate, that lasts for another " + pipelineclient.DescribeLag(b.LeftMillis)
	}
	return []string{line}
}
