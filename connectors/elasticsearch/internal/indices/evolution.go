package indices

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
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// targetOf returns what an encoder has to know of the index of a need, which has the mapping m.
func (x *Manager) targetOf(need Need, m mapping.Mapping) document.Target {
	served := x.servedName(need.Index)
	return document.Target{Index: served, Mapping: m, Chosen: x.env.Set.ChosenTypes.ForTopic(need.Topic, served)}
}

func (x *Manager) encoderFor(need Need, target document.Target) *document.Encoder {
	return document.NewEncoder(need.Schema, x.env.Set.Documents, target)
}

// followSchema adds the fields of a schema that a mapping lacks, checks the types of the others, and returns the encoder for
// the result. Without a schema, it adds the fields that have a chosen type.
//
// Records that the mapping can't hold are rejected. The settings that drop single bad records don't apply, because they would
// drop all records of a changed table.
func (x *Manager) followSchema(ctx context.Context, need Need, current cluster.Mappings) (*document.Encoder, error) {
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
		x.ReportRenamed(need.Index, encoder)
		if len(added) == 0 || !mapping.MayGrow(current.Newest) {
			return encoder, nil
		}

		err = x.addFields(ctx, need.Index, current, mapping.Mapping{"properties": added})
		switch {
		case !cluster.HasStatus(err, http.StatusBadRequest):
			return encoder, err
		case attempt == attempts && !need.isMapped(): // the records may not have the field at all
			subject := connectapi.Subject{Table: target.Index, Setting: config.FieldTypesKey}
			x.env.Warn(conditions.SettingUnused, subject, "%s has no effect: %v", config.FieldTypesKey, err)
			return encoder, nil
		case attempt == attempts:
			advice := cmp.Or(cluster.FieldLimitAdvice(err.Error()), "; rename or drop the field with the transform ReplaceField")
			return nil, table.Reject(fmt.Errorf("%w%s", err, advice))
		}

		if current, err = x.env.Admin.ReadMapping(ctx, need.Index); err != nil {
			return nil, err
		}
	}
}

// compare returns the fields that a mapping lacks, or an error if it can't hold the others.
func (x *Manager) compare(need Need, target document.Target, fields []mapping.Field) (map[string]any, error) {
	served, chosen, properties := target.Index, target.Chosen, mapping.Properties(target.Mapping)
	wanted := chosen.MappingsFor(served)
	if need.isMapped() {
		wanted = mapping.OfFields(fields)
		chosen.Apply(served, "", wanted)
	}

	x.parts.Unmatched.NoteFields(served, need.Topic, wanted)
	x.parts.Unmatched.NoteFields(served, need.Topic, properties)
	x.warnOfOtherTypes(target)
	if x.env.Set.WriteOp == cluster.OpCreate {
		delete(wanted, document.TimestampField) // the data stream maps it
	}

	if !need.isMapped() {
		x.checkIgnoredSchema(x.stateOf(need.Index), target, fields)
	} else if mismatches := mapping.FindMismatches(fields, served, properties, chosen); len(mismatches) > 0 {
		return nil, mismatchError(x.env.Set, served, mismatches, chosen)
	}
	return mapping.Missing(wanted, properties), nil
}

// maxFieldLimit is enough for both rows of an envelope from the widest table of MySQL, if all its columns are text.
const maxFieldLimit = 20_000

// addFields adds fields to a mapping. If there are too many for the index, it raises its limit.
func (x *Manager) addFields(ctx context.Context, index string, current cluster.Mappings, added mapping.Mapping) error {
	const spareFields = 1000 // for those that Elasticsearch maps by itself

	err := x.env.Admin.PutMapping(ctx, index, current, added)
	if err == nil || !cluster.IsAboutFieldLimit(err.Error()) {
		return err
	}
	limit := len(mapping.Types(current.Newest)) + len(mapping.Types(added)) + spareFields
	if limit > maxFieldLimit {
		return err
	}

	if raiseErr := x.env.Admin.PutSetting(ctx, index, cluster.FieldLimitSetting, limit); cluster.IsRefusal(raiseErr) {
		return fmt.Errorf("%w (%s)", err, raiseErr.Error())
	} else if raiseErr != nil {
		return raiseErr
	}
	x.env.Log.Info("raised "+cluster.FieldLimitSetting, "index", index, "limit", limit)
	return x.env.Admin.PutMapping(ctx, index, current, added)
}

// ReportRenamed shows the fields that an encoder has given other names.
func (x *Manager) ReportRenamed(index string, encoder *document.Encoder) {
	if len(encoder.Renamed) == 0 {
		return
	}

	for path, renamed := range encoder.Renamed {
		subject := connectapi.Subject{Table: config.ServedNameOf(index), Column: path}
		if !x.env.Status.Has(conditions.FieldRenamed, subject) {
			x.env.Warn(conditions.FieldRenamed, subject,
				"field %s is called %s in index %s, since Elasticsearch refuses its name", path, renamed, subject.Table)
		}
	}
}

// warnOfOtherTypes warns of the fields that an index has already, with another type than the chosen one.
func (x *Manager) warnOfOtherTypes(target document.Target) {
	for path := range target.Chosen.MappingsFor(target.Index) {
		subject, wanted := connectapi.Subject{Table: target.Index, Column: path}, target.Chosen.Of(target.Index, path)
		field := mapping.FindField(mapping.Properties(target.Mapping), path)
		if field == nil || mapping.TypeOf(field) == wanted {
			x.env.Status.Clear(conditions.FieldTypeDiffers, subject)
			continue
		}

		proviso := ""
		if x.env.Set.ReloadID != "" {
			proviso = ", if the entry names the index: several topics are written to it"
		}
		x.env.Warn(conditions.FieldTypeDiffers, subject,
			"%s chooses %s for field %s, but index %s has it as %s. The type changes when the index is rebuilt%s",
			config.FieldTypesKey, wanted, path, target.Index, mapping.TypeOf(field), proviso)
	}
}

// mismatchError returns the error for the records of a schema with mismatches. It tells the user what to do.
func mismatchError(s *config.Settings, index string, mismatches []mapping.Mismatch, chosen mapping.Chosen) error {
	var problems, entries []string
	needsRebuild, isMendedBySnapshot := false, s.WriteOp != cluster.OpCreate && !s.IsSnapshotReload()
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
	advisesSnapshot := isMendedBySnapshot && !s.KeepsEachChange()
	if advisesSnapshot {
		text += fmt.Sprintf(" For the table of a database, run `%s`, which gives the index the new type. Otherwise:",
			s.SnapshotReloadCommand())
	}
	if len(entries) > 0 {
		text += fmt.Sprintf(" Add %s to the connector's key %s.", strings.Join(entries, ","), config.FieldTypesKey)
	}

	switch {
	case !needsRebuild:
	case isMendedBySnapshot:
		text += fmt.Sprintf(" The type changes when the index is rebuilt with `%s`.", s.ReloadCommand())
	default:
		text += " The type changes when the index is rebuilt. " + s.RebuildAdvice()
	}

	var remedy connectapi.Action
	switch {
	case needsRebuild && s.KeepsEachChange():
		remedy = connectapi.ActionRebuild
	case needsRebuild, advisesSnapshot:
		remedy = connectapi.ActionRebuildFromSnapshot
	}
	return connectapi.WithRemedy(errors.New(text), remedy)
}
