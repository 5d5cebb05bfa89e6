package indices

import (
	"context"
	"fmt"
	"net/http"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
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

// An index is checked again before its next document after these times.
const (
	RecheckInterval   = 3 * time.Second        // while records keep coming
	RecheckAfterPause = 250 * time.Millisecond // without records
)

// WasRestored is what the note of a loss says of a restored index.
const WasRestored = "was restored from a snapshot of Elasticsearch: the changes since that snapshot are missing"

// BeginWrite lets earlier checks expire if it is time. An index is then checked before its next document.
func (x *Manager) BeginWrite() {
	if time.Since(x.LastWrite) < RecheckAfterPause && time.Since(x.RoundStart) < RecheckInterval {
		return
	}

	x.round++
	x.RoundStart = time.Now()
	x.last = Need{}
}

// EndWrite is called after each batch of records.
func (x *Manager) EndWrite() { x.LastWrite = time.Now() }

// recheck finds out whether an index was deleted or replaced. If so it warns, and forgets what the mapping had.
func (x *Manager) recheck(ctx context.Context, index string, state *indexState) {
	state.round = x.round
	before := state.identity
	if before == cluster.IdentityForbidden {
		return
	}

	start := time.Now()
	current := x.identify(ctx, index)
	x.RoundStart = x.RoundStart.Add(time.Since(start)) // checks of many indices must leave time for documents
	if current == cluster.IdentityUnknown || current == before {
		return
	}

	state.identity = current
	if !before.Exists() || current == cluster.IdentityForbidden {
		return
	}

	clear(state.schemas)
	clear(state.fractions)
	x.last = Need{}
	x.parts.Histories.Forget(index)
	x.parts.KeyChanges.Forget(index)
	x.env.KeptNotes.Forget(index, time.Now())

	switch {
	case current.IsRestoredFrom(before):
		x.recordLoss(index, WasRestored)
	case current.IsAlias(): // a rollover or a reload is no loss
	case current == cluster.IdentityMissing:
		x.recordLoss(index, "was deleted: earlier documents are missing")
	default:
		x.recordLoss(index, "was replaced: earlier documents are missing unless they were copied, "+
			"and Elasticsearch may have guessed the types of its fields")
	}
}

// CheckResumed warns if an index is missing although its partition was read before. It is called for the first record
// after a task has resumed the partition. A later record may well begin a new index, such as that of the next day.
func (x *Manager) CheckResumed(ctx context.Context, index string, origin connectapi.Origin) error {
	if state := x.states[index]; state != nil && state.identity.Exists() {
		return nil
	}

	_, err := x.env.Admin.ReadMapping(ctx, index)
	if cluster.HasStatus(err, http.StatusForbidden) {
		return nil
	}
	if !cluster.HasStatus(err, http.StatusNotFound) {
		return err
	}

	what := fmt.Sprintf("did not exist when the task resumed topic %s at offset %d: earlier documents are missing",
		origin.Topic, origin.Offset)
	if x.env.Set.Shape.MaySplit() { // too doubtful to be noted in the index
		x.warnOfLoss(x.newLoss(index, what+", unless they belong to another index"))
	} else {
		x.recordLoss(index, what)
	}
	return nil
}

// identify returns what the name of an index stands for, and warns if the user may not know.
func (x *Manager) identify(ctx context.Context, index string) cluster.Identity {
	id := x.env.Client.Identify(ctx, index)
	if id == cluster.IdentityForbidden {
		x.env.Log.Warn("the task will not notice if the index is deleted: grant view_index_metadata and restart the task",
			"index", index)
	}
	return id
}

// checkRestored warns if an index was restored, and makes it note its identity. It asks the server only until it has seen
// the right note there.
func (x *Manager) checkRestored(ctx context.Context, index string, state *indexState) {
	if state.identity.Created() == "" || state.identity == state.noted {
		return
	}

	err := x.env.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		m := current.Newest
		x.warnOfLoss(notes.LossIn(m)) // another task may have noticed the restore first

		switch noted := notes.Get[cluster.Identity](m, notes.KindIdentity); {
		case noted == state.identity.OfIndex():
			state.noted = state.identity
			return nil
		case state.identity.IsRestoredFrom(noted):
			if state.loss == nil || state.loss.What != WasRestored {
				x.recordLoss(index, WasRestored)
			}
			m = notes.With(m, notes.KindLoss, state.loss)
		}
		return notes.With(m, notes.KindIdentity, state.identity.OfIndex())
	})

	if cluster.HasStatus(err, http.StatusForbidden) {
		x.env.Log.Warn("the index can't note its identity, so a restore of it is only noticed while the task runs",
			"index", index, "error", err.Error())
		state.noted = state.identity
	}
}

func (x *Manager) newLoss(index, what string) *notes.Loss {
	return &notes.Loss{
		Connector: x.env.Set.SinkName(),
		Index:     config.ServedNameOf(index),
		What:      what,
		At:        time.Now().UTC().Truncate(time.Millisecond),
	}
}

// recordLoss warns of a loss, and keeps it for noteLoss.
func (x *Manager) recordLoss(index, what string) {
	l := x.newLoss(index, what)
	x.stateOf(index).loss = l
	x.warnOfLoss(l)

	// The next task can't tell the name of an index that is still missing, so the worker has to remember the loss.
	if _, isKnown := x.env.Set.RoutedTopic(""); !isKnown && l.At.After(x.env.Set.LossAcceptedUntil) {
		c := conditions.New(table.CodeTargetLost, conditions.SubjectOf(index, ""), "index %s has lost documents", l.Index)
		c.Severity, c.Remedy.Action = connectapi.SeverityDataLoss, connectapi.ActionRebuild
		x.env.Status.Set(c)
	}
}

// noteLoss makes sure that an index notes the loss that this task has seen, or a later one, if the index exists again.
func (x *Manager) noteLoss(ctx context.Context, index string, state *indexState) {
	if state.loss == nil || !state.identity.Exists() {
		return
	}

	err := x.env.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
		for _, m := range current.ByIndex {
			if noted := notes.LossIn(m); noted != nil && !noted.At.Before(state.loss.At) {
				return nil
			}
		}
		return notes.With(current.Newest, notes.KindLoss, state.loss)
	})

	if cluster.IsRefusal(err) {
		x.env.Log.Warn("the loss can't be noted in the index, so a restart of the task hides it",
			"index", index, "error", err.Error())
		state.loss = nil
	}
}

// warnOfLoss reports a loss, unless it is nil or accepted. It is safe for concurrent use.
func (x *Manager) warnOfLoss(l *notes.Loss) {
	if l == nil || !l.At.After(x.env.Set.LossAcceptedUntil) {
		return
	}

	advice := "Rebuild it from a snapshot, since its topic may have lost records to retention"
	remedy := connectapi.ActionRebuildFromSnapshot
	if x.env.Set.WriteOp == cluster.OpCreate {
		advice, remedy = "To write what is left in the topic again, reset the connector's offsets", ""
	} else if x.env.Set.KeepsEachChange() {
		advice, remedy = "Rebuild it from what its topic still has", connectapi.ActionRebuild
	}

	c := conditions.New(table.CodeTargetLost, connectapi.Subject{Table: l.Index, Setting: config.AcceptedLossKey},
		"index %s %s. %s. Once it exists and has all that you need, %s=%s ends this warning",
		l.Index, l.What, advice, config.AcceptedLossKey, l.At.Format(time.RFC3339Nano))
	c.Remedy.Action = remedy
	x.env.Status.Set(c)
}
