package elasticsearch

import (
	"context"
	"net/http"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// indices creates indices and extends their mappings before the first document that needs it. It is for one goroutine
// at a time.
type indices struct {
	t       *task
	states  map[string]*indexState
	watched map[string]watchedIndex // by topic

	last        indexNeed // the last one that was met; most records have the same as the one before
	lastEncoder *document.Encoder

	pathBuffer [128]byte // for noteFractions

	round      int // each index is checked for replacement once in a round
	roundStart time.Time
	writeStart time.Time // when the current Write was called
	lastWrite  time.Time // when the last Write returned
}

// indexNeed is what a record needs of its index.
type indexNeed struct {
	index       string
	topic       string             // from which the record was read
	hasDocument bool               // a delete has none
	isKeyed     bool               // its id comes from its key
	isIgnored   bool               // schema.ignore leaves the schema out of the mapping
	schema      *connectapi.Schema // nil if there is none
}

// isMapped reports whether the mapping has to follow the schema.
func (n indexNeed) isMapped() bool { return n.schema != nil && !n.isIgnored }

// schemaUse is all that decides which fields a need adds to the mapping of its index.
type schemaUse struct {
	fingerprint uint64 // 0 stands for no schema
	isIgnored   bool
	topic       string // empty unless field.types names it
	hasDocument bool
}

// indexState is what a task knows of an index.
type indexState struct {
	schemas  map[schemaUse]preparedSchema // those that were compared with the mapping
	identity cluster.Identity
	noted    cluster.Identity // the last one that the mapping was seen to note
	round    int              // of the last check
	loss     *notes.Loss      // what the index must note; nil if this task has seen none

	integers  map[string]bool    // the paths of the integers in schemas that were ignored
	fractions document.Fractions // of documents without a schema
}

// preparedSchema has either the encoder for the records of a schema, or the error that rejects them. A delete has neither.
type preparedSchema struct {
	encoder *document.Encoder
	err     error
}

// These limits bound a task's memory. What it has forgotten is looked up again.
const (
	maxIndices        = 20_000
	maxSchemasOfIndex = 100
)

// makeRoom removes an arbitrary entry from a map that has reached its limit.
func makeRoom[K comparable, V any](m map[K]V, limit int) {
	for key := range m {
		if len(m) < limit {
			return
		}
		delete(m, key)
	}
}

// ensure returns when the index exists, and its mapping has the fields of the schema. Without a schema, all fields but those in
// field.types are left to Elasticsearch. It returns the encoder for the document. Any error but a rejection ends the task.
func (x *indices) ensure(ctx context.Context, need indexNeed) (*document.Encoder, error) {
	index := need.index
	if need == x.last || index == x.last.index && !need.hasDocument {
		return x.lastEncoder, nil
	}

	x.watched[need.topic] = watchedIndex{name: index}
	state := x.stateOf(index)
	if state.round != x.round {
		x.recheck(ctx, index, state)
	}

	use := schemaUse{fingerprint: need.schema.Fingerprint(), isIgnored: need.isIgnored, hasDocument: need.hasDocument}
	if x.t.set.chosenTypes.Names(need.topic) {
		use.topic = need.topic
	}

	prepared, isKnown := state.schemas[use]
	if !isKnown {
		if prepared.encoder, prepared.err = x.prepare(ctx, need); prepared.err != nil && !table.IsRejection(prepared.err) {
			return nil, prepared.err
		}
		if !state.identity.Exists() {
			state.identity = x.identify(ctx, index)
		}
		x.checkRestored(ctx, index, state)
		x.noteLoss(ctx, index, state)
		makeRoom(state.schemas, maxSchemasOfIndex)
		state.schemas[use] = prepared
	}

	if prepared.err == nil {
		x.last, x.lastEncoder = need, prepared.encoder
	}
	return prepared.encoder, prepared.err
}

func (x *indices) stateOf(index string) *indexState {
	state := x.states[index]
	if state == nil {
		makeRoom(x.states, maxIndices)
		state = &indexState{schemas: map[schemaUse]preparedSchema{}, round: x.round}
		x.states[index] = state
	}
	return state
}

// prepare creates an index if it is missing, and makes its mapping follow a schema.
//
// The index is created without fields, so that those of an index template come first.
func (x *indices) prepare(ctx context.Context, need indexNeed) (encoder *document.Encoder, err error) {
	index := need.index
	current, err := x.t.admin.ReadMapping(ctx, index)
	if cluster.HasStatus(err, http.StatusNotFound) {
		if err = x.create(ctx, need); err == nil {
			current, err = x.t.admin.ReadMapping(ctx, index)
		}
	}

	for _, m := range current.ByIndex {
		x.t.warnOfLoss(notes.LossIn(m))
	}
	if err == nil {
		x.checkSingleIndex(need, current)
		err = x.checkNoGuessIsCopied(ctx, need, current.Newest)
	}
	if err == nil && need.hasDocument {
		encoder, err = x.followSchema(ctx, need, current)
	}

	// A user may be allowed to write documents, and nothing else. That is not enough to replace an index.
	if cluster.HasStatus(err, http.StatusForbidden) && x.t.set.ReloadID == "" {
		x.t.log.Warn("the types of fields are left to Elasticsearch, and are not checked", "index", index, "error", err.Error())
		return x.encoderFor(need, x.targetOf(need, current.Newest)), nil
	}
	if cluster.IsRefusal(err) && !table.IsRejection(err) {
		return nil, &table.Error{Table: x.servedName(index), Err: err}
	}
	return encoder, err
}

// checkSingleIndex warns if records with keys go to an alias of several indices. Only one of those is written.
func (x *indices) checkSingleIndex(need indexNeed, current cluster.Mappings) {
	if subject := subjectOf(need.index, ""); len(current.ByIndex) < 2 {
		x.t.Status.Clear(codeSeveralIndices, subject)
	} else if need.isKeyed && x.t.set.writeOp != cluster.OpCreate {
		x.t.warn(codeSeveralIndices, subject, "alias %s stands for several indices, and records only reach the one that is "+
			"written. A document in an older one is there twice after an update, and stays after a delete. Do not roll the alias "+
			"over, or set key.ignore=true if records never replace each other", need.index)
	}
}

func (x *indices) create(ctx context.Context, need indexNeed) (err error) {
	index, set, admin := need.index, x.t.set, x.t.admin
	var definition cluster.Index
	switch {
	case set.ReloadID != "":
		if definition, err = (reloader{admin, set}).successorOf(ctx, indexTopic{x.servedName(index), need.topic}); err != nil {
			return err
		}
		x.followSnapshot(need, x.targetOf(need, definition.Mappings))
		if err := x.checkNoGuessIsCopied(ctx, need, definition.Mappings); err != nil { // it leaves no index behind
			return err
		}
	case set.resourceByTopic != nil:
		return missingResourceError(index)
	case set.writeOp == cluster.OpCreate:
		return admin.CreateDataStream(ctx, index)
	}

	isNew, err := admin.CreateIndex(ctx, index, definition)
	if isNew {
		x.t.log.Info("created an index", "index", index)
	}
	return err
}

// servedName returns the name under which users know an index. It differs only in a reload.
func (x *indices) servedName(index string) string {
	return strings.TrimSuffix(index, x.t.set.reloadSuffix())
}
