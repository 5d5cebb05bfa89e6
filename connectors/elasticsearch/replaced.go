package elasticsearch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Elasticsearch creates a missing index for the first document that names it, and its answer does not say so. A task
// therefore compares the uuid of an index now and then with the one that it saw before.
const (
	recheckInterval   = 3 * time.Second        // while records keep coming
	recheckAfterPause = 250 * time.Millisecond // without records
	identifyTimeout   = 2 * time.Second
)

// identity is what the name of an index stands for. It is one of the constants, or the time at which the index was
// created, its uuid and the uuid of its history, with slashes between them.
type identity string

const (
	identityUnknown   identity = ""
	identityMissing   identity = "missing"
	identityForbidden identity = "forbidden" // the user may not read it

	// aliasPrefix goes before the identity of the newest index of an alias or a data stream.
	aliasPrefix = "alias of "
)

func (id identity) exists() bool { return id != identityUnknown && id != identityMissing }

func (id identity) isAlias() bool { return strings.HasPrefix(string(id), aliasPrefix) }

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
	if before == identityForbidden {
		return
	}

	start := time.Now()
	current := x.identify(ctx, index)
	x.roundStart = x.roundStart.Add(time.Since(start)) // checks of many indices must leave time for documents
	if current == identityUnknown || current == before {
		return
	}

	state.identity = current
	if !before.exists() || current == identityForbidden {
		return
	}

	clear(state.schemas)
	clear(state.fractions)
	x.last = indexNeed{}
	x.t.histories.forget(index)
	x.t.keyChanges.forget(index)
	x.t.keptNotes.forget(index, time.Now())

	switch {
	case current.isRestoredFrom(before):
		x.recordLoss(index, wasRestored)
	case current.isAlias(): // a rollover or a reload is no loss
	case current == identityMissing:
		x.recordLoss(index, "was deleted: earlier documents are missing")
	default:
		x.recordLoss(index, "was replaced: earlier documents are missing unless they were copied, "+
			"and Elasticsearch may have guessed the types of its fields")
	}
}

// checkResumed warns if an index is missing although its partition was read before. It is called for the first record
// after a task has resumed the partition. A later record may well begin a new index, such as that of the next day.
func (x *indices) checkResumed(ctx context.Context, index string, origin connectapi.Origin) error {
	if state := x.states[index]; state != nil && state.identity.exists() {
		return nil
	}

	_, err := x.t.admin.readMapping(ctx, index)
	if hasStatus(err, http.StatusForbidden) {
		return nil
	}
	if !hasStatus(err, http.StatusNotFound) {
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

// identify asks the server once. It never fails or waits for a server that is away: documents don't depend on it.
func (x *indices) identify(ctx context.Context, index string) identity {
	set := x.t.set
	status, reply, err := x.t.client.do(ctx, min(set.ReadTimeout, identifyTimeout), maxShortReply, esapi.IndicesGetSettingsRequest{
		Index:        inPath(index),
		Name:         []string{"index.creation_date", "index.uuid", "index.history.uuid"},
		FlatSettings: esapi.BoolPtr(true),
	})
	switch {
	case err != nil:
		return identityUnknown
	case status == http.StatusNotFound && errorOf(reply).Type == typeNoIndex:
		return identityMissing
	case status == http.StatusForbidden && errorOf(reply).Type != typeBlocked:
		x.t.log.Warn("the task will not notice if the index is deleted: grant view_index_metadata and restart the task",
			"index", index, "answer", set.redact(statusText(status, reply)))
		return identityForbidden
	}

	var byName map[string]struct {
		Settings map[string]string `json:"settings"`
	}
	if status != http.StatusOK || json.Unmarshal(reply, &byName) != nil || len(byName) == 0 {
		return identityUnknown
	}
	if found, isIndex := byName[index]; isIndex {
		return identityOf(found.Settings)
	}
	newest := slices.Max(slices.Collect(maps.Keys(byName)))
	return aliasPrefix + identityOf(byName[newest].Settings)
}

func identityOf(settings map[string]string) identity {
	return identity(settings["index.creation_date"] + "/" + settings["index.uuid"] + "/" + settings["index.history.uuid"])
}
