package searchtarget

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// An index template decides the mapping of the fields that it names. But the server prefers the fields of the request that creates
// an index, so those must be known before. Simulating the templates needs a privilege on the cluster, and leaves out legacy
// templates. So a probe finds the fields: an empty index without fields of its own, which is deleted at once. It has the alias of
// retired indices, so the next step removes one that a kill has left (I2).

// applyTemplates gives a table's next index the fields that index templates map, and notes those in its _meta.
func (t *Target) applyTemplates(ctx context.Context, of *replica.Table, next cluster.Index) error {
	fields := mapping.Properties(next.Mappings)
	named, err := t.readTemplates(ctx, of.Name.Table, next)
	if err != nil {
		return err
	}

	described := metaOf(of.Columns)
	described.Templated, err = takeFields(fields, named, of.Columns, "")
	next.Mappings["_meta"] = described
	return err
}

// applyTemplatesInPlace is like applyTemplates for the columns that a step adds to an index, and returns the names for the _meta.
// The index may already have such a field, from the templates that it was created with.
func (t *Target) applyTemplatesInPlace(ctx context.Context, s *replica.Step, present presentMapping, fields object) ([]string, error) {
	added := slices.DeleteFunc(slices.Clone(s.Table.Columns), func(c replica.Column) bool { return columnWithID(s.From, c.ID) != nil })
	if len(added) == 0 {
		return nil, nil
	}

	found, err := t.resolve(ctx, s.Table.Name.Table)
	if err != nil {
		return nil, err
	}
	next, err := t.definitionOf(ctx, s.Table, found, 0)
	if err != nil {
		return nil, err
	}
	named, err := t.readTemplates(ctx, s.Table.Name.Table, next)
	if err != nil {
		return nil, err
	}

	for name, field := range present.Properties {
		named[name] = field
	}
	return takeFields(fields, named, added, "")
}

// whyTemplatesRebuild is like whyRebuilt for the fields that templates have mapped, which only the index knows.
func whyTemplatesRebuild(s *replica.Step, ofIndex meta) string {
	for _, c := range changedFields(s) {
		if slices.Contains(ofIndex.Templated, c.Name) {
			return "a new index is needed for another mapping of the field " + c.Name
		}
	}
	return ""
}

// takeFields replaces the fields of some columns by those that templates name, and returns the names of these columns. A type in
// the table's rule comes before a template, and its other parameters are added to the template's. prefix is the path of the fields.
func takeFields(fields, named object, columns []replica.Column, prefix string) (taken []string, _ error) {
	for _, c := range columns {
		wanted, isNamed := named[c.Name].(object)
		hasChosenType := settingsIn(c.Type, tablestream.MappingParameter)["type"] != ""
		if !isNamed || hasChosenType || c.Role == replica.RoleHash || c.Role == replica.RoleDeleted || c.Role == replica.RoleGeneration {
			continue // this package searches by those roles
		}

		own, _ := fields[c.Name].(object)
		if fieldType := mapping.TypeOf(wanted); !takesFormOf(c, fieldType) {
			return nil, needsOtherForm("an index template", prefix+c.Name, fieldType)
		} else if mapping.HasFields(fieldType) && mapping.Properties(own) != nil {
			inner := maps.Clone(mapping.Properties(wanted))
			if _, err := takeFields(mapping.Properties(own), inner, columnsIn(c), prefix+c.Name+"."); err != nil {
				return nil, err
			}
			wanted["properties"] = own["properties"]
		}

		addUserMapping(wanted, c.Type)
		fields[c.Name], taken = wanted, append(taken, c.Name)
	}
	return taken, nil
}

// takesFormOf reports whether a field of some type can be given the values of a column as they are written.
func takesFormOf(c replica.Column, fieldType string) bool {
	switch {
	case fieldType == mapping.TypeNone:
		return true
	case hasHex(c) && fieldType == binaryType:
		return false
	}

	chosen := map[string]string{tablestream.MappingParameter: textOf(map[string]string{"type": fieldType})}
	return haveSameForms(c.Type, table.TypeOf(withParameters(c.Type.Schema, chosen)))
}

// readTemplates returns the fields that index templates give to the next index of a table.
func (t *Target) readTemplates(ctx context.Context, name string, next cluster.Index) (object, error) {
	probe := newIndexName(name)
	patterns, err := t.findPatterns(ctx, probe)
	if err != nil || len(patterns) == 0 {
		return object{}, err
	}

	needed := object{}
	definition := cluster.Index{
		Aliases:  map[string]map[string]any{retiredAlias(name): {"is_hidden": true}},
		Mappings: mapping.Mapping{"_meta": next.Mappings["_meta"], "properties": needed},
		Settings: maps.Clone(next.Settings), // the fields may use its analyzers
	}
	definition.Settings[hiddenSetting] = !slices.Contains(patterns, "*") // such a template does not apply to a hidden index

	for {
		err = t.requestIndex(ctx, "applying the index templates to "+probe, probe, definition)
		if _, isInvalid := errors.AsType[invalidError](err); !isInvalid {
			break
		}
		if !addMentioned(needed, mapping.Properties(next.Mappings), err.Error()) {
			return object{}, nil // the index itself is refused for that reason, and its error has the remedy
		}
	}
	if err != nil {
		return nil, err
	}

	created, err := t.readMapping(ctx, probe)
	named := object{}
	for name, field := range created.Properties {
		if needed[name] == nil {
			named[name] = field
		}
	}
	return named, errors.Join(err, t.dropOwn(ctx, retiredAlias(name)))
}

// addMentioned adds the fields that a refusal names to those of a probe, and reports whether there are new ones. A template may
// sort by a field that it does not map.
func addMentioned(needed, fields object, refusal string) bool {
	before := len(needed)
	for name, field := range fields {
		if strings.Contains(refusal, "["+name+"]") || strings.Contains(refusal, "["+name+".") {
			needed[name] = field
		}
	}
	return len(needed) > before
}

// findPatterns returns the patterns of the templates that may match an index, which spares most tables the probe. If the server
// does not list its templates, the only pattern is the name itself.
func (t *Target) findPatterns(ctx context.Context, index string) (matching []string, _ error) {
	var templates []struct {
		Patterns string `json:"index_patterns"` // as in [a*, b]
	}
	err := t.call(ctx, "listing the index templates", esapi.CatTemplatesRequest{Format: "json", H: []string{"index_patterns"}}, &templates)
	switch {
	case connectapi.KindOf(err) == connectapi.Transient:
		return nil, err
	case err != nil:
		return []string{index}, nil
	}

	for _, template := range templates {
		for pattern := range strings.SplitSeq(strings.TrimSuffix(strings.TrimPrefix(template.Patterns, "["), "]"), ", ") {
			if isMatch, _ := path.Match(strings.ReplaceAll(pattern, "[", `\[`), index); isMatch {
				matching = append(matching, pattern)
			}
		}
	}
	return matching, nil
}

// templatedFields returns the names of the columns whose fields templates have mapped in the index of a table.
func (t *Target) templatedFields(ctx context.Context, of *replica.Table) (names []string, _ error) {
	var found map[string]struct{ Mappings presentMapping }
	request := esapi.IndicesGetMappingRequest{Index: cluster.InPath(aliasOf(of)), FilterPath: []string{"*.mappings._meta.penstock_templated"}}
	err := t.call(ctx, "reading the fields of index "+aliasOf(of), request, &found)
	if errors.Is(err, errNoIndex) { // the search that follows reports it
		return nil, nil
	}

	for _, index := range found {
		names = append(names, index.Mappings.Meta.Templated...)
	}
	return names, err
}

// isMappedByUser reports whether the field of a column may have another order or no index, so that no query can rely on it.
func isMappedByUser(c replica.Column, templated []string) bool {
	return settingsIn(c.Type, tablestream.MappingParameter) != nil || slices.Contains(templated, c.Name)
}
