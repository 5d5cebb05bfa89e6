package files

import (
	"crypto/sha256"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// selectionField is in the offset. It has [settings.selectionDigest] as it was at the last survey.
const selectionField = "selection"

// selectionDigest returns a digest of the settings that choose among the files of the folder.
func (s *settings) selectionDigest() string {
	chosen := fmt.Appendf(nil, "%q %q %q %t", s.Pattern, s.Entry, s.Prefix, s.IsRecursive)
	if s.Table+s.Sheet != "" { // stored digests lack these
		chosen = fmt.Appendf(chosen, " %q %q", s.Table, s.Sheet)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(chosen))
}

// dropUnlisted drops those tables without files that must not be emptied, as the others are. After an edit of the pattern
// their files may still exist, so the targets keep their rows. And one of several merged tables has to leave as a dropped
// one, of which the targets warn.
func (t *tables) dropUnlisted(listed map[sourcedb.TableID][]inboxFile) {
	isEdited := t.selection != "" && t.selection != t.selectionDigest()
	t.selection = t.selectionDigest()

	targetOf := func(id sourcedb.TableID) tablestream.Name {
		return t.cdc.CompiledRules().Target(tablestream.Name{Namespace: id.Namespace, Table: id.Name})
	}
	isFed := map[tablestream.Name]bool{}
	for id := range listed {
		isFed[targetOf(id)] = true
	}

	for id := range t.replicas.Tables() {
		if listed[id] == nil && t.pending[id] == nil && (isEdited || isFed[targetOf(id)]) {
			t.drop(id)
			t.advance()
		}
	}
}

func (t *tables) drop(id sourcedb.TableID) {
	t.replicas.Drop(id, 0)
	t.status.Clear(codeAssumed, connectapi.Subject{Table: id.String()})
	delete(t.byID, id)
}

// pauseLeaks pauses the tables whose masks look misspelled. The validation can't find those, since it reads no files.
func (t *tables) pauseLeaks() {
	var outlines []cdc.Outline
	for id := range t.pending { // it may have any column
		outlines = append(outlines, cdc.Outline{ID: id})
	}
	for id, last := range t.byID {
		if last.schema == nil {
			continue
		}
		outline := cdc.Outline{ID: id}
		for _, field := range last.schema.Fields() {
			outline.Columns = append(outline.Columns, field.Name)
		}
		outlines = append(outlines, outline)
	}

	for id, problem := range t.cdc.FindMisspelledMasks(outlines) {
		t.pause(id, problem, t.byID[id].digest)
	}
}
