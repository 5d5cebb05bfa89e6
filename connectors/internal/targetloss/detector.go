package targetloss

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// Detector reports the condition target-lost for the topics of one task.
type Detector struct {
	status *connectapi.Status
	topics map[string]bool
	last   int64 // 0 before the first increment
}

// New returns a detector that reports to a status.
func New(status *connectapi.Status) *Detector {
	return &Detector{status: status, topics: map[string]bool{}}
}

// Assigned starts to watch the topics of new partitions. count is the target's counter after an increment. If that is new
// although offsets are committed, the target is reported as lost.
func (d *Detector) Assigned(committed connectapi.Offsets, count int64) {
	d.Observe(count)
	for tp, offset := range committed {
		d.topics[tp.Topic] = true
		if count == 1 && offset > 0 {
			d.report(tp.Topic, "has no trace of this connector, although that has committed offsets. If another connector has "+
				"written the earlier records, acknowledge this. Otherwise it was emptied or replaced")
		}
	}
}

// Observe records the target's counter after an increment, and reports the target as lost if it has not grown.
func (d *Detector) Observe(count int64) {
	if count <= d.last {
		for topic := range d.topics {
			d.report(topic, "has lost writes, as after a restart without persistence, a failover or a restore")
		}
	}
	d.last = count
}

func (d *Detector) report(topic, what string) {
	d.status.Set(connectapi.Condition{
		Code:     table.CodeTargetLost,
		Subject:  connectapi.Subject{Topic: topic},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("the target of topic %s %s. Resync the table, or reset the sink's offsets", topic, what),
		Remedy:   connectapi.Remedy{Action: connectapi.ActionResync},
	})
}
