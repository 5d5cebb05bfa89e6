package elasticsearch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// indices creates indices and extends their mappings before the first document that needs it. It is for one goroutine
// at a time.
type indices struct {
	t       *task
	states  map[string]*indexState
	watched map[string]watchedIndex // by topic

	last indexNeed // the last one that was met; most records have the same as the one before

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
	schema      *connectapi.Schema // nil if there is none, or if it is ignored

	ignored *connectapi.Schema // of the record, if schema.ignore leaves it out of the mapping
}

// schemaUse is all that decides which fields a need adds to the mapping of its index.
type schemaUse struct {
	fingerprint uint64 // 0 stands for no schema
	ignored     uint64 // the fingerprint of indexNeed.ignored
	topic       string // empty unless field.types names it
	hasDocument bool
}

// indexState is what a task knows of an index.
type indexState struct {
	// schemas has the schemas that were compared with the mapping. The value is nil, or the error for their records.
	schemas  map[schemaUse]*recordError
	identity identity
	noted    identity // the last one that the mapping was seen to note
	round    int      // of the last check
	loss     *loss    // what the index must note; nil if this task has seen none

	integers  map[string]bool // the paths of the integers in schemas that were ignored
	fractions fractionFields  // of documents without a schema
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

// recordError is the reason why the records of a schema can't be written to an index. The task itself can go on.
type recordError struct{ text string }

func (e *recordError) Error() string { return e.text }

// asRecordError returns nil for all other errors.
func asRecordError(err error) *recordError {
	var refusal *recordError
	errors.As(err, &refusal)
	return refusal
}

// ensure returns when the index exists, and its mapping has the fields of the schema. Without a schema, all fields but
// those in field.types are left to Elasticsearch. Any error but a [recordError] ends the task.
func (x *indices) ensure(ctx context.Context, need indexNeed) error {
	index := need.index
	if need == x.last || index == x.last.index && !need.hasDocument {
		return nil
	}

	x.watched[need.topic] = watchedIndex{name: index}
	state := x.stateOf(index)
	if state.round != x.round {
		x.recheck(ctx, index, state)
	}

	use := schemaUse{fingerprint: need.schema.Fingerprint(), ignored: need.ignored.Fingerprint(), hasDocument: need.hasDocument}
	if x.t.set.chosenTypes.names(need.topic) {
		use.topic = need.topic
	}

	refusal, isKnown := state.schemas[use]
	if !isKnown {
		err := x.prepare(ctx, need)
		if refusal = asRecordError(err); err != nil && refusal == nil {
			return err
		}
		if !state.identity.exists() {
			state.identity = x.identify(ctx, index)
		}
		x.checkRestored(ctx, index, state)
		x.noteLoss(ctx, index, state)
		makeRoom(state.schemas, maxSchemasOfIndex)
		state.schemas[use] = refusal
	}
	if refusal != nil {
		return refusal
	}

	x.last = need
	return nil
}

func (x *indices) stateOf(index string) *indexState {
	state := x.states[index]
	if state == nil {
		makeRoom(x.states, maxIndices)
		state = &indexState{schemas: map[schemaUse]*recordError{}, round: x.round}
		x.states[index] = state
	}
	return state
}

// prepare creates an index if it is missing, and makes its mapping follow a schema.
//
// The index is created without fields, so that those of an index template come first.
func (x *indices) prepare(ctx context.Context, need indexNeed) error {
	index := need.index
	chosen := x.t.set.chosenTypes.forTopic(need.topic, x.servedName(index))

	current, err := x.t.admin.readMapping(ctx, index)
	if hasStatus(err, http.StatusNotFound) {
		if err = x.create(ctx, need, chosen); err == nil {
			current, err = x.t.admin.readMapping(ctx, index)
		}
	}

	for _, m := range current.byIndex {
		x.t.warnOfLoss(lossIn(m))
	}
	if err == nil {
		x.checkSingleIndex(need, current)
		err = x.checkNoGuessIsCopied(ctx, need, chosen, current.newest)
	}
	if err == nil && need.hasDocument {
		err = x.followSchema(ctx, need, chosen, current)
	}

	// A user may be allowed to write documents, and nothing else. That is not enough to replace an index.
	if hasStatus(err, http.StatusForbidden) && x.t.set.ReloadID == "" {
		x.t.log.Warn("the types of fields are left to Elasticsearch, and are not checked", "index", index, "error", err.Error())
		return nil
	}
	return err
}

// checkSingleIndex warns if records with keys go to an alias of several indices. Only one of those is written.
func (x *indices) checkSingleIndex(need indexNeed, current indexMapping) {
	subject := "indices of " + need.index
	if len(current.byIndex) < 2 {
		x.t.warnings.remove(subject)
	} else if need.isKeyed && x.t.set.writeOp != opCreate {
		x.t.warnings.set(subject, fmt.Sprintf("alias %s stands for several indices, and records only reach the one that is "+
			"written. A document in an older one is there twice after an update, and stays after a delete. Do not roll the alias "+
			"over, or set key.ignore=true if records never replace each other", need.index), "index", need.index)
	}
}

func (x *indices) create(ctx context.Context, need indexNeed, chosen chosenTypes) (err error) {
	index, set, admin := need.index, x.t.set, x.t.admin
	var definition indexDefinition
	switch {
	case set.ReloadID != "":
		if definition, err = admin.successorOf(ctx, indexTopic{x.servedName(index), need.topic}); err != nil {
			return err
		}
		x.followSnapshot(need, chosen, definition.Mappings)
		if err := x.checkNoGuessIsCopied(ctx, need, chosen, definition.Mappings); err != nil { // it leaves no index behind
			return err
		}
	case set.resourceByTopic != nil:
		return missingResourceError(index)
	case set.writeOp == opCreate:
		return admin.createDataStream(ctx, index)
	}

	isNew, err := admin.createIndex(ctx, index, definition)
	if isNew {
		x.t.log.Info("created an index", "index", index)
	}
	return err
}

// followSnapshot changes the mapping of a new index to the types of the snapshot that fills it. It does nothing in a reload
// from a topic, which still has records with the old types.
func (x *indices) followSnapshot(need indexNeed, chosen chosenTypes, m mapping) {
	if need.schema == nil || x.t.set.Raw[snapshotSourceKey] == "" {
		return
	}

	if document, err := x.t.transcoder.node(need.schema); err == nil { // followSchema reports the error
		retype(propertiesOf(m), document)
		chosen.apply(x.servedName(need.index), "", propertiesOf(m))
	}
}

// servedName returns the name under which users know an index. It differs only in a reload.
func (x *indices) servedName(index string) string {
	return strings.TrimSuffix(index, x.t.set.reloadSuffix())
}

// followSchema adds the fields of a schema that a mapping lacks, and checks the types of the others.
// Without a schema, it adds the fields that have a chosen type.
func (x *indices) followSchema(ctx context.Context, need indexNeed, chosen chosenTypes, current indexMapping) error {
	index, served := need.index, x.servedName(need.index)
	document, wanted := &node{kind: kindObject}, chosen.mappingsFor(served)
	if need.schema != nil {
		var err error
		if document, err = x.t.transcoder.node(need.schema); err != nil {
			return &recordError{err.Error()}
		}
		wanted = mappingOf(document)
		chosen.apply(served, "", wanted)
	}

	x.t.unmatched.noteFields(served, need.topic, wanted)
	x.t.unmatched.noteFields(served, need.topic, propertiesOf(current.newest))
	x.warnOfOtherTypes(served, chosen, propertiesOf(current.newest))
	x.warnOfCutFractions(need, chosen, propertiesOf(current.newest))
	if x.t.set.writeOp == opCreate {
		delete(wanted, timestampField) // the data stream maps it
	}

	// Another task may add a field of the same name at the same time. Then the request is refused, and the mapping has to
	// be compared again.
	const attempts = 3
	for attempt := 1; ; attempt++ {
		properties := propertiesOf(current.newest)
		if mismatches := findMismatches(document, served, properties, chosen); len(mismatches) > 0 {
			return x.t.set.mismatchError(served, mismatches, chosen)
		}

		added := missing(wanted, properties)
		if len(added) == 0 || !mayGrow(current.newest) {
			return nil
		}
		err := x.t.admin.putMapping(ctx, index, current, mapping{"properties": added})
		if !hasStatus(err, http.StatusBadRequest) {
			return err
		}
		if attempt == attempts && need.schema == nil { // the records may not have the field at all
			x.t.warnings.set("types in "+served, fmt.Sprintf("%s has no effect: %v", fieldTypesKey, err), "index", served)
			return nil
		}
		if attempt == attempts {
			return &recordError{fmt.Sprintf("%v; rename or drop the field with the transform ReplaceField", err)}
		}

		if current, err = x.t.admin.readMapping(ctx, index); err != nil {
			return err
		}
	}
}

// warnOfOtherTypes warns of the fields that an index has already, with another type than the chosen one.
func (x *indices) warnOfOtherTypes(served string, chosen chosenTypes, properties map[string]any) {
	for path := range chosen.mappingsFor(served) {
		subject, wanted := "type of "+path+" in "+served, chosen.of(served, path)
		field := findField(properties, path)
		if field == nil || typeOf(field) == wanted {
			x.t.warnings.remove(subject)
			continue
		}

		text := fmt.Sprintf("%s chooses %s for field %s, but index %s has it as %s. The type changes when the index is "+
			"rebuilt with `%s`", fieldTypesKey, wanted, path, served, typeOf(field), x.t.set.reloadCommand())
		if x.t.set.ReloadID != "" {
			text += ", if the entry names the index: several topics are written to it"
		}
		x.t.warnings.set(subject, text, "index", served)
	}
}
