package indices

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/checks"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/reload"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/versions"
)

// Parts are the other parts of a task that a [Manager] works with.
type Parts struct {
	Histories  *versions.Histories
	KeyChanges *checks.KeyChanges
	Unmatched  *checks.UnmatchedEntries

	// Lock guards them and the manager.
	Lock sync.Locker
}

// Manager creates indices and extends their mappings before the first document that needs it. Callers hold the lock of its
// [Parts], unless a method says that it takes the lock.
type Manager struct {
	env   *taskenv.Env
	parts Parts

	states  map[string]*indexState
	watched map[string]watchedIndex // by topic

	last        Need // the last one that was met; most records have the same as the one before
	lastEncoder *document.Encoder

	pathBuffer [128]byte // for NoteFractions

	round int // each index is checked for replacement once in a round

	// Tests move these times.
	RoundStart time.Time
	LastWrite  time.Time // when the last batch of records ended
}

// New returns a manager that knows no index yet.
func New(env *taskenv.Env, parts Parts) *Manager {
	return &Manager{env: env, parts: parts, states: map[string]*indexState{}, watched: map[string]watchedIndex{}}
}

// Need is what a record needs of its index.
type Need struct {
	Index       string
	Topic       string             // from which the record was read
	HasDocument bool               // a delete has none
	IsKeyed     bool               // its id comes from its key
	IsIgnored   bool               // schema.ignore leaves the schema out of the mapping
	Schema      *connectapi.Schema // nil if there is none
}

// isMapped reports whether the mapping has to follow the schema.
func (n Need) isMapped() bool { return n.Schema != nil && !n.IsIgnored }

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

const maxSchemasOfIndex = 100

// Ensure returns when the index exists, and its mapping has the fields of the schema. Without a schema, all fields but those in
// field.types are left to Elasticsearch. It returns the encoder for the document. Any error but a rejection ends the task.
func (x *Manager) Ensure(ctx context.Context, need Need) (*document.Encoder, error) {
	index := need.Index
	if need == x.last || index == x.last.Index && !need.HasDocument {
		return x.lastEncoder, nil
	}

	x.watched[need.Topic] = watchedIndex{name: index}
	state := x.stateOf(index)
	if state.round != x.round {
		x.recheck(ctx, index, state)
	}

	use := schemaUse{fingerprint: need.Schema.Fingerprint(), isIgnored: need.IsIgnored, hasDocument: need.HasDocument}
	if x.env.Set.ChosenTypes.Names(need.Topic) {
		use.topic = need.Topic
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
		taskenv.MakeRoom(state.schemas, maxSchemasOfIndex)
		state.schemas[use] = prepared
	}

	if prepared.err == nil {
		x.last, x.lastEncoder = need, prepared.encoder
	}
	return prepared.encoder, prepared.err
}

func (x *Manager) stateOf(index string) *indexState {
	state := x.states[index]
	if state == nil {
		taskenv.MakeRoom(x.states, taskenv.MaxIndices)
		state = &indexState{schemas: map[schemaUse]preparedSchema{}, round: x.round}
		x.states[index] = state
	}
	return state
}

// prepare creates an index if it is missing, and makes its mapping follow a schema.
//
// The index is created without fields, so that those of an index template come first.
func (x *Manager) prepare(ctx context.Context, need Need) (encoder *document.Encoder, err error) {
	index := need.Index
	current, err := x.env.Admin.ReadMapping(ctx, index)
	if cluster.HasStatus(err, http.StatusNotFound) {
		if err = x.create(ctx, need); err == nil {
			current, err = x.env.Admin.ReadMapping(ctx, index)
		}
	}

	for _, m := range current.ByIndex {
		x.warnOfLoss(notes.LossIn(m))
	}
	if err == nil {
		x.checkSingleIndex(need, current)
		err = x.checkNoGuessIsCopied(ctx, need, current.Newest)
	}
	if err == nil && need.HasDocument {
		encoder, err = x.followSchema(ctx, need, current)
	}

	// A user may be allowed to write documents, and nothing else. That is not enough to replace an index.
	if cluster.HasStatus(err, http.StatusForbidden) && x.env.Set.ReloadID == "" {
		x.env.Log.Warn("the types of fields are left to Elasticsearch, and are not checked", "index", index, "error", err.Error())
		return x.encoderFor(need, x.targetOf(need, current.Newest)), nil
	}
	if cluster.IsRefusal(err) && !table.IsRejection(err) {
		return nil, &table.Error{Table: x.servedName(index), Err: err}
	}
	return encoder, err
}

// checkSingleIndex warns if records with keys go to an alias of several indices. Only one of those is written.
func (x *Manager) checkSingleIndex(need Need, current cluster.Mappings) {
	if subject := conditions.SubjectOf(need.Index, ""); len(current.ByIndex) < 2 {
		x.env.Status.Clear(conditions.SeveralIndices, subject)
	} else if need.IsKeyed && x.env.Set.WriteOp != cluster.OpCreate {
		x.env.Warn(conditions.SeveralIndices, subject,
			"alias %s stands for several indices, and records only reach the one that is written. A document in an "+
				"older one is there twice after an update, and stays after a delete. Do not roll the alias over, or set "+
				"key.ignore=true if records never replace each other", need.Index)
	}
}

func (x *Manager) create(ctx context.Context, need Need) (err error) {
	index, set, admin := need.Index, x.env.Set, x.env.Admin
	var definition cluster.Index
	switch {
	case set.ReloadID != "":
		if definition, err = reload.New(admin, set).SuccessorOf(ctx, x.servedName(index), need.Topic); err != nil {
			return err
		}
		x.followSnapshot(need, x.targetOf(need, definition.Mappings))
		if err := x.checkNoGuessIsCopied(ctx, need, definition.Mappings); err != nil { // it leaves no index behind
			return err
		}
	case set.ResourceByTopic != nil:
		return config.MissingResourceError(index)
	case set.WriteOp == cluster.OpCreate:
		return admin.CreateDataStream(ctx, index)
	}

	isNew, err := admin.CreateIndex(ctx, index, definition)
	if isNew {
		x.env.Log.Info("created an index", "index", index)
	}
	return err
}

// servedName returns the name under which users know an index. It differs only in a reload.
func (x *Manager) servedName(index string) string {
	return strings.TrimSuffix(index, x.env.Set.ReloadSuffix())
}
