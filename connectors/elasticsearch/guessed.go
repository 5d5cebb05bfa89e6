package elasticsearch

import (
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// If an index is deleted while documents are under way, Elasticsearch creates it again and guesses the types of its fields. A
// reload would copy these guesses. It can't just replace them, because the same types may come from a template or a user.

// checkNoGuessIsCopied returns an error if the mapping of a reload's new index has types that may be guessed, and that the
// schema would not give.
func (x *indices) checkNoGuessIsCopied(ctx context.Context, need indexNeed, chosen chosenTypes, m mapping) error {
	if x.t.set.ReloadID == "" || x.t.set.ReloadForce || need.schema == nil {
		return nil
	}
	document, schemaErr := x.t.transcoder.node(need.schema) // followSchema reports that error
	served := x.servedName(need.index)
	_, old, err := x.t.admin.readServed(ctx, served)
	if schemaErr != nil || err != nil || !mayBeGuessed(old.Mappings) {
		return err
	}

	var guesses, entries []string
	walkFields(document, "", func(path string, n *node) {
		field, wanted := findField(propertiesOf(m), path), fieldType(n)
		mapped := typeOf(field)
		isAsGood := mapped == wanted || mapped == "long" && n.kind == kindInt
		if looksGuessed(field) && !isAsGood && wanted != "object" && chosen.of(served, path) == "" {
			guesses = append(guesses, path+" is "+mapped)
			entries = append(entries, served+":"+path+":"+wanted)
		}
	})
	if len(guesses) == 0 {
		return nil
	}

	return connectapi.ConfigError(fieldTypesKey, fmt.Errorf("index %s was created again, and Elasticsearch may have guessed that "+
		"%s. The new index would keep that. Cancel the reload, add %s to %s, and start it again. These are the types of the schema; "+
		"name the present one where it is meant", served, strings.Join(guesses, ", "), strings.Join(entries, ","), fieldTypesKey))
}

// mayBeGuessed reports whether an index has replaced a lost one, or has not been seen by any task yet.
func mayBeGuessed(m mapping) bool {
	meta, _ := m["_meta"].(map[string]any)
	noted := lossIn(m)
	return ownMeta(meta)[identityNote] == nil || noted != nil && noted.What != wasRestored
}

// looksGuessed reports whether a field has a mapping that Elasticsearch gives by itself.
func looksGuessed(field mapping) bool {
	switch name := typeOf(field); {
	case isFromSchema(field):
		return false
	case name == "text":
		return len(field) == 2 && field["fields"] != nil
	case name == "date" && field["format"] != nil:
		return strings.HasPrefix(fmt.Sprint(field["format"]), "yyyy/MM/dd")
	default:
		return len(field) == 1 && slices.Contains([]string{"long", "float", "boolean", "date"}, name)
	}
}
