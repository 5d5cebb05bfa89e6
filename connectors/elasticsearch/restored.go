package elasticsearch

import (
	"context"
	"errors"
	"net/http"
	"strings"
)

// An index that is restored from a snapshot of Elasticsearch lacks the changes since then, and the sink's offsets are past
// them. Such an index keeps its time of creation and its mapping, but gets a new uuid or a new history. So the mapping
// notes the identity of its index under _meta, and a restored index has a note that is not its own:
//
//	{"penstock": {"identity": "1769853600000/lBeNzD5FSTKxFGcPuVVuGg/"}}

const (
	identityNote = "identity"

	wasRestored = "was restored from a snapshot of Elasticsearch: the changes since that snapshot are missing"
)

func (id identity) ofIndex() identity { return identity(strings.TrimPrefix(string(id), aliasPrefix)) }

// created returns the time at which the index was created, or "" if that is not known.
func (id identity) created() string {
	created, _, hasParts := strings.Cut(string(id.ofIndex()), "/")
	if !hasParts {
		return ""
	}
	return created
}

// isRestoredFrom reports whether an index is a restored copy of an earlier one. Other copies have another time of creation.
func (id identity) isRestoredFrom(earlier identity) bool {
	return id.created() != "" && id.created() == earlier.created() && id.ofIndex() != earlier.ofIndex()
}

// checkRestored warns if an index was restored, and makes it note its identity. It asks the server only until it has seen
// the right note there.
func (x *indices) checkRestored(ctx context.Context, index string, state *indexState) {
	if state.identity.created() == "" || state.identity == state.noted {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, noteLossTimeout)
	defer cancel()
	err := x.noteIdentity(ctx, index, state)

	if refused, isRefused := errors.AsType[*statusError](err); isRefused && refused.status == http.StatusForbidden {
		x.t.log.Warn("the index can't note its identity, so a restore of it is only noticed while the task runs",
			"index", index, "error", err.Error())
		state.noted = state.identity
	}
}

func (x *indices) noteIdentity(ctx context.Context, index string, state *indexState) error {
	current, err := x.t.quietAdmin.readMapping(ctx, index)
	if err != nil {
		return err
	}
	x.t.warnOfLoss(lossIn(current.newest)) // another task may have noticed the restore first

	meta, _ := current.newest["_meta"].(map[string]any)
	noted, _ := ownMeta(meta)[identityNote].(string)
	if identity(noted) == state.identity.ofIndex() {
		state.noted = state.identity
		return nil
	}

	if state.identity.isRestoredFrom(identity(noted)) {
		if state.loss == nil || state.loss.What != wasRestored {
			x.recordLoss(index, wasRestored)
		}
		meta = withNote(meta, lossNote, state.loss)
	}
	meta = withNote(meta, identityNote, state.identity.ofIndex())
	return x.t.quietAdmin.putMapping(ctx, index, current, mapping{"_meta": meta})
}
