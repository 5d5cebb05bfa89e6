package elasticsearch

import (
	"context"
	"fmt"
	"net/http"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Elasticsearch creates a missing index for the first document that names it, and its answer does not say so. A task
// therefore compares the identity of an index now and then with the one that it saw before.
//
// An index that was deleted and created again looks complete to the next task. So its mapping notes the loss. Tasks warn for
// as long as the note is there, unless the user accepts it. The new index of a reload begins without one.
//
// An index that is restored from a snapshot of Elasticsearch lacks the changes since then, and the sink's offsets are past
// them. Such an index keeps its time of creation and its mapping, but gets a new uuid or a new history. So the mapping also
// notes the identity of its index, and a restored index has a note that is not its own.

const (
	recheckInterval   = 3 * time.Second        // while records keep coming
	recheckAfterPause = 250 * time.Millisecond // without records

	acceptedLossKey = "index.loss.accepted.until"
	wasRestored     = "was restored from a snapshot of Elasticsearch: the changes since that snapshot are missing"
)

// beginWrite lets earlier checks expire if it is time. An index is then checked before its next document.
func (x *indices) beginWrite() {
	x.writeStart = time.Now()
	if time.Since(x.lastWrite) < recheckAfterPause && time.Since(x.roundStart) < recheckInterval {
		return
	}

	x.round++
	x.roundStart = time.Now()
	x.last = indexNeed{}
}

func (x *indices) endWrite() { x.lastWrite = time.Now() }

// recheck finds out whether an index was deleted or replaced. If so it warns, and forgets what the mapping had.
func (x *indices) recheck(ctx context.Context, index string, state *indexState) {
	state.round = x.round
	before := state.identity
	if before == cluster.IdentityForbidden {
		return
	}

	start := time.Now()
	current := x.identify(ctx, index)
	x.roundStart = x.roundStart.Add(time.Since(start)) // checks of many indices must leave time for documents
	if current == cluster.IdentityUnknown || current == before {
		return
	}

	state.identity = current
	if !before.Exists() || current == cluster.IdentityForbidden {
		return
	}

	clear(state.schemas)
	clear(state.fractions)
	x.last = indexNeed{}
	x.t.histories.forget(index)
	x.t.keyChanges.forget(index)
	x.t.keptNotes.Forget(index, time.Now())

	switch {
	case current.IsRestoredFrom(before):
		x.recordLoss(index, wasRestored)
	case current.IsAlias(): // a rollover or a reload is no loss
	case current == cluster.IdentityMissing:
		x.recordLoss(index, "was deleted: earlier documents are missing")
	default:
		x.recordLoss(index, "was replaced: earlier documents are missing unless they were copied, "+
			"and Elasticsearch may have guessed the types of its fields")
	}
}

// checkResumed warns if an index is missing although its partition was read before. It is called for the first record
// after a task has resumed the partition. A later record may well begin a new index, such as that of the next day.
func (x *indices) checkResumed(ctx context.Context, index string, origin connectapi.Origin) error {
	if state := x.states[index]; state != nil && state.identity.Exists() {
		return nil
	}

	_, err := x.t.admin.ReadMapping(ctx, index)
	if cluster.HasStatus(err, http.StatusForbidden) {
		return nil
	}
	if !cluster.HasStatus(err, http.StatusNotFound) {
		return err
	}

	what := fmt.Sprintf("did not exist when the task resumed topic %s at offset %d: earlier documents are missing",
		origin.Topic, origin.Offset)
	if x.t.set.shape.MaySplit() { // too doubtful to be noted in the index
		x.t.warnOfLoss(x.newLoss(index, what+", unless they belong to another index"))
	} else {
		x.recordLoss(index, what)
	}
	return nil
}

// identify returns what the name of an index stands for, and warns if the user may not know.
func (x *indices) identify(ctx context.Context, index string) cluster.Identity {
	id := x.t.client.Identify(ctx, index)
	if id == cluster.IdentityForbidden {
		x.t.log.Warn("the task will not notice if the index is deleted: grant view_index_metadata and restart the task", "index", index)
	}
	return id
}

// checkRestored warns if an index was restored, and makes it note its identity. It asks the server only until it has seen
// the right note there.
func (x *indices) checkRestored(ctx context.Context, index string, state *indexState) {
	if state.identity.Created() == "" || state.identity == state.noted {
		return
	}

	err := x.t.changeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		m := current.Newest
		x.t.warnOfLoss(notes.LossIn(m)) // another task may have noticed the restore first

		switch noted := notes.Get[cluster.Identity](m, notes.KindIdentity); {
		case noted == state.identity.OfIndex():
			state.noted = state.identity
			return nil
		case state.identity.IsRestoredFrom(noted):
			if state.loss == nil || state.loss.What != wasRestored {
				x.recordLoss(index, wasRestored)
			}
			m = notes.With(m, notes.KindLoss, state.loss)
		}
		return notes.With(m, notes.KindIdentity, state.identity.OfIndex())
	})

	if cluster.HasStatus(err, http.StatusForbidden) {
		x.t.log.Warn("the index can't note its identity, so a restore of it is only noticed while the task runs",
			"index", index, "error", err.Error())
		state.noted = state.identity
	}
}

func (x *indices) newLoss(index, what string) *notes.Loss {
	return &notes.Loss{
		Connector: x.t.set.sinkName(),
		Index:     servedNameOf(index),
		What:      what,
		At:        time.Now().UTC().Truncate(time.Millisecond),
	}
}

// recordLoss warns of a loss, and keeps it for noteLoss.
func (x *indices) recordLoss(index, what string) {
	l := x.newLoss(index, what)
	x.stateOf(index).loss = l
	x.t.warnOfLoss(l)

	// The next task can't tell the name of an index that is still missing, so the worker has to remember the loss.
	if _, isKnown := x.t.set.routedTopic(""); !isKnown && l.At.After(x.t.set.lossAcceptedUntil) {
		c := newCondition(table.CodeTargetLost, subjectOf(index, ""), "index %s has lost documents", l.Index)
		c.Severity, c.Remedy.Action = connectapi.SeverityDataLoss, connectapi.ActionRebuild
		x.t.Status.Set(c)
	}
}

// noteLoss makes sure that an index notes the loss that this task has seen, or a later one, if the index exists again.
func (x *indices) noteLoss(ctx context.Context, index string, state *indexState) {
	if state.loss == nil || !state.identity.Exists() {
		return
	}

	err := x.t.changeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		for _, m := range current.ByIndex {
			if noted := notes.LossIn(m); noted != nil && !noted.At.Before(state.loss.At) {
				return nil
			}
		}
		return notes.With(current.Newest, notes.KindLoss, state.loss)
	})

	if cluster.IsRefusal(err) {
		x.t.log.Warn("the loss can't be noted in the index, so a restart of the task hides it", "index", index, "error", err.Error())
		state.loss = nil
	}
}

// warnOfLoss reports a loss, unless it is nil or accepted. It is safe for concurrent use.
func (t *task) warnOfLoss(l *notes.Loss) {
	if l == nil || !l.At.After(t.set.lossAcceptedUntil) {
		return
	}

	advice := "Rebuild it from a snapshot, since its topic may have lost records to retention"
	remedy := connectapi.ActionRebuildFromSnapshot
	if t.set.writeOp == cluster.OpCreate {
		advice, remedy = "To write what is left in the topic again, reset the connector's offsets", ""
	} else if t.set.keepsEachChange() {
		advice, remedy = "Rebuild it from what its topic still has", connectapi.ActionRebuild
	}

	c := newCondition(table.CodeTargetLost, connectapi.Subject{Table: l.Index, Setting: acceptedLossKey},
		"index %s %s. %s. Once it exists and has all that you need, %s=%s ends this warning",
		l.Index, l.What, advice, acceptedLossKey, l.At.Format(time.RFC3339Nano))
	c.Remedy.Action = remedy
	t.Status.Set(c)
}
