package elasticsearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// An index that was deleted and created again looks complete to the next task. So its mapping notes the loss under _meta:
//
//	{"penstock": {"loss": {"connector": "search", "index": "orders", "what": "was deleted…", "at": "2026-01-31T10:00:00Z"}}}
//
// Tasks warn for as long as the note is there, unless the user accepts it. The new index of a reload begins without one.

const (
	lossNote = "loss"

	acceptedLossKey = "index.loss.accepted.until"

	// noteLossTimeout limits how long documents wait for a note. The next check of the index tries again.
	noteLossTimeout = 5 * time.Second
)

// loss says that an index lacks documents.
type loss struct {
	Connector string    `json:"connector"`
	Index     string    `json:"index"` // as users know it
	What      string    `json:"what"`  // completes a sentence that begins with the index
	At        time.Time `json:"at"`    // when it was noticed
}

// lossIn returns the loss that a mapping notes, or nil.
func lossIn(m mapping) *loss {
	meta, _ := m["_meta"].(map[string]any)

	var noted *loss
	if err := json.NewDecoder(jsonBody(ownMeta(meta)[lossNote])).Decode(&noted); err != nil {
		return nil
	}
	return noted
}

func (x *indices) newLoss(index, what string) *loss {
	return &loss{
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
		x.t.warnings.setQuietly("lasting loss of "+l.Index, connectapi.LastingPrefix+lostDocumentsWarning(l.Index))
	}
}

func lostDocumentsWarning(served string) string { return "index " + served + " has lost documents" }

// noteLoss makes sure that an index notes the loss that this task has seen, if the index exists again.
func (x *indices) noteLoss(ctx context.Context, index string, state *indexState) {
	if state.loss == nil || !state.identity.exists() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, noteLossTimeout)
	defer cancel()
	err := x.t.quietAdmin.putLoss(ctx, index, state.loss)

	if refused, isRefused := errors.AsType[*statusError](err); isRefused && refused.status < http.StatusInternalServerError {
		x.t.log.Warn("the loss can't be noted in the index, so a restart of the task hides it", "index", index, "error", err.Error())
		state.loss = nil
	}
}

// putLoss notes a loss in the mapping of an index, unless that has the same or a later one.
func (a *admin) putLoss(ctx context.Context, index string, l *loss) error {
	current, err := a.readMapping(ctx, index)
	if err != nil {
		return err
	}
	for _, m := range current.byIndex {
		if noted := lossIn(m); noted != nil && !noted.At.Before(l.At) {
			return nil
		}
	}

	meta, _ := current.newest["_meta"].(map[string]any)
	return a.putMapping(ctx, index, current, mapping{"_meta": withNote(meta, lossNote, l)})
}

// warnOfLoss shows a loss in the log and in the task's status, unless it is nil or accepted. It is safe for concurrent use.
func (t *task) warnOfLoss(l *loss) {
	if l == nil || !l.At.After(t.set.lossAcceptedUntil) {
		return
	}

	advice := t.set.rebuildAdvice()
	if t.set.writeOp == opCreate {
		advice = "To write what is left in the topic again, reset the connector's offsets"
	}
	text := fmt.Sprintf("index %s %s. %s. Once it exists and has all that you need, %s=%s ends this warning",
		l.Index, l.What, advice, acceptedLossKey, l.At.Format(time.RFC3339Nano))
	t.warnings.set("loss of "+l.Index, text, "index", l.Index)
}
