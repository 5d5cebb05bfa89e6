package indices

import (
	"context"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// If an index is deleted while documents are under way, Elasticsearch creates it again and guesses the types of its fields. A
// reload would copy these guesses. It can't just replace them, because the same types may come from a template or a user.

// checkNoGuessIsCopied returns an error if the mapping of a reload's new index has types that may be guessed, and that the
// schema would not give.
func (x *Manager) checkNoGuessIsCopied(ctx context.Context, need Need, m mapping.Mapping) error {
	if x.env.Set.ReloadID == "" || x.env.Set.ReloadForce || !need.isMapped() {
		return nil
	}
	target := x.targetOf(need, m)
	served := target.Index
	_, old, err := x.env.Admin.ReadServed(ctx, served)
	if err != nil || !mayBeGuessed(old.Mappings) {
		return err
	}

	var guesses, entries []string
	mapping.Walk(x.encoderFor(need, target).Fields, "", func(path string, f mapping.Field) {
		field, wanted := mapping.FindField(mapping.Properties(m), path), f.Wanted
		mapped := mapping.TypeOf(field)
		isAsGood := mapped == wanted || mapped == "long" && f.Type.Kind.IsInteger()
		if mapping.LooksGuessed(field) && !isAsGood && wanted != "object" && target.Chosen.Of(served, path) == "" {
			guesses = append(guesses, path+" is "+mapped)
			entries = append(entries, served+":"+path+":"+wanted)
		}
	})
	if len(guesses) == 0 {
		return nil
	}

	return connectapi.ConfigErrorf(config.FieldTypesKey,
		"index %s was created again, and Elasticsearch may have guessed that %s. The new index would keep that. Cancel the "+
			"reload, add %s to %s, and start it again. These are the types of the schema; name the present one where it is meant",
		served, strings.Join(guesses, ", "), strings.Join(entries, ","), config.FieldTypesKey)
}

// mayBeGuessed reports whether an index has replaced a lost one, or has not been seen by any task yet.
func mayBeGuessed(m mapping.Mapping) bool {
	noted := notes.LossIn(m)
	return notes.Get[string](m, notes.KindIdentity) == "" || noted != nil && noted.What != WasRestored
}

// followSnapshot changes the mapping of a new index to the types of the snapshot that fills it. It does nothing in a reload
// from a topic, which still has records with the old types.
func (x *Manager) followSnapshot(need Need, target document.Target) {
	if need.isMapped() && x.env.Set.IsSnapshotReload() {
		mapping.Retype(mapping.Properties(target.Mapping), x.encoderFor(need, target).Fields)
		target.Chosen.Apply(target.Index, "", mapping.Properties(target.Mapping))
	}
}
