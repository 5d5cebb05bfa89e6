package sink

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

// endTurn is called by fetchLoop before it waits for anything. It lets go of the last record, which may be large and is not
// charged.
func (t *Task) endTurn() {
	if t.cfg.Account != nil {
		t.converter.record = transform.Record{}
		t.cfg.Account.EndTurn()
	}
}

// handleUnconverted is handleFailed for fetchLoop, which must not keep its turn while it writes a dead letter.
func (t *Task) handleUnconverted(stage policy.Stage, r *kgo.Record, cause error) error {
	t.cfg.Trace.Failed(r.Topic, r.Partition, r.Offset)
	if t.cfg.DeadLetterQueue != nil {
		t.endTurn()
	}
	return t.handleFailed(stage, r, cause)
}

// chargeOutgoing charges a batch until the result is called. One of the usual size is in the memory that is shared with the
// plugin, and is measured there. So a sink whose target is away does not keep its owner's other tasks from converting.
func (t *Task) chargeOutgoing(bytes int) (release func()) {
	if bytes <= maxBatchBytes+maxBatchBytes/4 {
		return func() {}
	}
	t.cfg.Account.Add(budget.Outgoing, bytes)
	return func() { t.cfg.Account.Add(budget.Outgoing, -bytes) }
}

// isFullOfSchemas charges the schemas that the last record has added to the stream, and reports whether the task has to
// start again to forget them.
func (t *Task) isFullOfSchemas() bool {
	bytes := t.stream.SchemaMemory()
	return bytes != t.chargedSchemas && t.chargeSchemas(bytes)
}

func (t *Task) chargeSchemas(bytes int) (isFull bool) {
	isFirst := t.chargedSchemas == 0 // a new start would only send the same schemas again
	t.cfg.Account.Add(budget.Schemas, bytes-t.chargedSchemas)
	t.chargedSchemas = bytes
	return t.stream.IsFullOfSchemas() || !isFirst && t.cfg.Account.MustForgetSchemas()
}
