package elasticsearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// targetOf returns what an encoder has to know of the index of a need, which has the mapping m.
func (x *indices) targetOf(need indexNeed, m mapping.Mapping) document.Target {
	served := x.servedName(need.index)
	return document.Target{Index: served, Mapping: m, Chosen: x.t.set.chosenTypes.ForTopic(need.topic, served)}
}

func (x *indices) encoderFor(need indexNeed, target document.Target) *document.Encoder {
	return document.NewEncoder(need.schema, x.t.set.documents, target)
}

// followSchema adds the fields of a schema that a mapping lacks, checks the types of the others, and returns the encoder for
// the result. Without a schema, it adds the fields that have a chosen type.
//
// Records that the mapping can't hold are rejected. The settings that drop single bad records don't apply, because they would
// drop all records of a changed table.
func (x *indices) followSchema(ctx context.Context, need indexNeed, current cluster.Mappings) (*document.Encoder, error) {
	// Another task may add a field of the same name at the same time. Then the request is refused, and the mapping has to
	// be compared again.
	const attempts = 3

	for attempt := 1; ; attempt++ {
		target := x.targetOf(need, current.Newest)
		encoder := x.encoderFor(need, target)
		added, err := x.compare(need, target, encoder.Fields)
		if err != nil {
			remedy := connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot}
			return nil, table.Reject(&table.Error{Table: target.Index, Remedy: remedy, Err: err})
		}
		x.t.reportRenamed(need.index, encoder)
		if len(added) == 0 || !mapping.MayGrow(current.Newest) {
			return encoder, nil
		}

		err = x.addFields(ctx, need.index, current, mapping.Mapping{"properties": added})
		switch {
		case !cluster.HasStatus(err, http.StatusBadRequest):
			return encoder, err
		case attempt == attempts && !need.isMapped(): // the records may not have the field at all
			subject := connectapi.Subject{Table: target.Index, Setting: fieldTypesKey}
			x.t.warn(codeSettingUnused, subject, "%s has no effect: %v", fieldTypesKey, err)
			return encoder, nil
		case attempt == attempts:
			advice := cmp.Or(fieldLimitAdvice(err.Error()), "; rename or drop the field with the transform ReplaceField")
			return nil, table.Reject(fmt.Errorf("%w%s", err, advice))
		}

		if current, err = x.t.admin.ReadMapping(ctx, need.index); err != nil {
			return nil, err
		}
	}
}

// compare returns the fields that a mapping lacks, or an error if it can't hold the others.
func (x *indices) compare(need indexNeed, target document.Target, fields []mapping.Field) (map[string]any, error) {
	served, chosen, properties := target.Index, target.Chosen, mapping.Properties(target.Mapping)
	wanted := chosen.MappingsFor(served)
	if need.isMapped() {
		wanted = mapping.OfFields(fields)
		chosen.Apply(served, "", wanted)
	}

	x.t.unmatched.noteFields(served, need.topic, wanted)
	x.t.unmatched.noteFields(served, need.topic, properties)
	x.warnOfOtherTypes(target)
	if x.t.set.writeOp == cluster.OpCreate {
		delete(wanted, document.TimestampField) // the data stream maps it
	}

	if !need.isMapped() {
		x.checkIgnoredSchema(x.stateOf(need.index), target, fields)
	} else if mismatches := mapping.FindMismatches(fields, served, properties, chosen); len(mismatches) > 0 {
		return nil, x.t.set.mismatchError(served, mismatches, chosen)
	}
	return mapping.Missing(wanted, properties), nil
}

const (
	fieldLimitSetting = "index.mapping.total_fields.limit"
	fieldLimitError   = "Limit of total fields"

	// maxFieldLimit is enough for both rows of an envelope from the widest table of MySQL, if all its columns are text.
	maxFieldLimit = 20_000
)

// addFields adds fields to a mapping. If there are too many for the index, it raises its limit.
func (x *indices) addFields(ctx context.Context, index string, current cluster.Mappings, added mapping.Mapping) error {
	const spareFields = 1000 // for those that Elasticsearch maps by itself

	err := x.t.admin.PutMapping(ctx, index, current, added)
	if err == nil || !strings.Contains(err.Error(), fieldLimitError) {
		return err
	}
	limit := len(mapping.Types(current.Newest)) + len(mapping.Types(added)) + spareFields
	if limit > maxFieldLimit {
		return err
	}

	if raiseErr := x.t.admin.PutSetting(ctx, index, fieldLimitSetting, limit); cluster.IsRefusal(raiseErr) {
		return fmt.Errorf("%w (%s)", err, raiseErr.Error())
	} else if raiseErr != nil {
		return raiseErr
	}
	x.t.log.Info("raised "+fieldLimitSetting, "index", index, "limit", limit)
	return x.t.admin.PutMapping(ctx, index, current, added)
}

// fieldLimitAdvice returns what follows the text of an error if that is about too many fields, or "".
func fieldLimitAdvice(text string) string {
	if !strings.Contains(text, fieldLimitError) {
		return ""
	}
	return "; raise the setting " + fieldLimitSetting + " of the index"
}

// reportRenamed shows the fields that an encoder has given other names.
func (t *task) reportRenamed(index string, encoder *document.Encoder) {
	if len(encoder.Renamed) == 0 {
		return
	}

	for path, renamed := range encoder.Renamed {
		if subject := (connectapi.Subject{Table: servedNameOf(index), Column: path}); !t.Status.Has(codeFieldRenamed, subject) {
			t.warn(codeFieldRenamed, subject, "field %s is called %s in index %s, since Elasticsearch refuses its name",
				path, renamed, subject.Table)
		}
	}
}

// warnOfOtherTypes warns of the fields that an index has already, with another type than the chosen one.
func (x *indices) warnOfOtherTypes(target document.Target) {
	for path := range target.Chosen.MappingsFor(target.Index) {
		subject, wanted := connectapi.Subject{Table: target.Index, Column: path}, target.Chosen.Of(target.Index, path)
		field := mapping.FindField(mapping.Properties(target.Mapping), path)
		if field == nil || mapping.TypeOf(field) == wanted {
			x.t.Status.Clear(codeFieldTypeDiffers, subject)
			continue
		}

		proviso := ""
		if x.t.set.ReloadID != "" {
			proviso = ", if the entry names the index: several topics are written to it"
		}
		x.t.warn(codeFieldTypeDiffers, subject, "%s chooses %s for field %s, but index %s has it as %s. The type changes when "+
			"the index is rebuilt%s", fieldTypesKey, wanted, path, target.Index, mapping.TypeOf(field), proviso)
	}
}

// followSnapshot changes the mapping of a new index to the types of the snapshot that fills it. It does nothing in a reload
// from a topic, which still has records with the old types.
func (x *indices) followSnapshot(need indexNeed, target document.Target) {
	if need.isMapped() && x.t.set.Raw[connectapi.RebuildSourceKey] != "" {
		mapping.Retype(mapping.Properties(target.Mapping), x.encoderFor(need, target).Fields)
		target.Chosen.Apply(target.Index, "", mapping.Properties(target.Mapping))
	}
}

// mismatchError returns the error for the records of a schema with mismatches. It tells the user what to do.
func (s *settings) mismatchError(index string, mismatches []mapping.Mismatch, chosen mapping.Chosen) error {
	var problems, entries []string
	needsRebuild, isMendedBySnapshot := false, s.writeOp != cluster.OpCreate && s.Raw[connectapi.RebuildSourceKey] == ""
	for _, m := range mismatches {
		mapped := mapping.TypeOf(m.Mapped)
		problems = append(problems, fmt.Sprintf("field %s is %s in the record, but %s in the index",
			m.Path, m.Field.TypeName(), mapped))

		better := chosen.Of(index, m.Path)
		isMendedBySnapshot = isMendedBySnapshot && mapping.IsFromSchema(m.Mapped) && better == ""
		if better == "" || m.Field.LosesFractionsIn(better) {
			better = m.CommonType()
			entries = append(entries, index+":"+m.Path+":"+better)
		}
		needsRebuild = needsRebuild || better != mapped
	}

	text := fmt.Sprintf("the mapping of index %s can't hold the record exactly: %s.", index, strings.Join(problems, "; "))
	if isMendedBySnapshot && !s.keepsEachChange() {
		text += fmt.Sprintf(" For the table of a database, run `%s`, which gives the index the new type. Otherwise:",
			s.snapshotReloadCommand())
	}
	if len(entries) > 0 {
		text += fmt.Sprintf(" Add %s to the connector's key %s.", strings.Join(entries, ","), fieldTypesKey)
	}

	switch {
	case !needsRebuild:
	case isMendedBySnapshot:
		text += fmt.Sprintf(" The type changes when the index is rebuilt with `%s`.", s.reloadCommand())
	default:
		text += " The type changes when the index is rebuilt. " + s.rebuildAdvice()
	}
	return errors.New(text)
}

// If an index is deleted while documents are under way, Elasticsearch creates it again and guesses the types of its fields. A
// reload would copy these guesses. It can't just replace them, because the same types may come from a template or a user.

// checkNoGuessIsCopied returns an error if the mapping of a reload's new index has types that may be guessed, and that the
// schema would not give.
func (x *indices) checkNoGuessIsCopied(ctx context.Context, need indexNeed, m mapping.Mapping) error {
	if x.t.set.ReloadID == "" || x.t.set.ReloadForce || !need.isMapped() {
		return nil
	}
	target := x.targetOf(need, m)
	served := target.Index
	_, old, err := x.t.admin.ReadServed(ctx, served)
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

	return connectapi.ConfigError(fieldTypesKey, fmt.Errorf("index %s was created again, and Elasticsearch may have guessed that "+
		"%s. The new index would keep that. Cancel the reload, add %s to %s, and start it again. These are the types of the schema; "+
		"name the present one where it is meant", served, strings.Join(guesses, ", "), strings.Join(entries, ","), fieldTypesKey))
}

// mayBeGuessed reports whether an index has replaced a lost one, or has not been seen by any task yet.
func mayBeGuessed(m mapping.Mapping) bool {
	noted := notes.LossIn(m)
	return notes.Get[string](m, notes.KindIdentity) == "" || noted != nil && noted.What != wasRestored
}
