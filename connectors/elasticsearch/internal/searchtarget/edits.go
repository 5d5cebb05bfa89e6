package searchtarget

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// An edit is made in place only if the documents would be indexed as they are. The server would take more, such as a new subfield
// or another ignore_above, but the old documents would then be found in other ways than the new ones. So whatever is not listed
// here needs a new index.

// searchParameters are the parameters of a field that affect only searching.
var searchParameters = []string{
	"search_analyzer", "search_quote_analyzer", "split_queries_on_whitespace", "boost",
	"eager_global_ordinals", "fielddata", "fielddata_frequency_filter", "meta",
}

// dynamicSettings begin the names of the settings that an open index takes, after "index.". The ingest pipelines are not among
// them, since they change documents.
var dynamicSettings = []string{
	"number_of_replicas", "auto_expand_replicas", "refresh_interval", "priority", "gc_deletes", "max_",
	"search.", "query.default_field", "highlight.", "analyze.", "requests.cache.", "knn.algo_param.ef_search",
	"routing.allocation.", "routing.rebalance.", "allocation.", "unassigned.", "lifecycle.", "blocks.",
	"merge.", "indexing.slowlog.", "write.wait_for_active_shards", "soft_deletes.retention_lease.",
	"translog.durability", "translog.sync_interval", "translog.flush_threshold_size", "translog.generation_threshold_size",
	"mapping.total_fields.limit", "mapping.depth.limit", "mapping.nested_fields.limit", "mapping.nested_objects.limit",
	"mapping.field_name_length.limit",
}

// PlanAlter implements [replica.Rebuilder].
func (*Target) PlanAlter(s *replica.Step) (p replica.AlterPlan) {
	if p.WhyRebuilt = whyRebuilt(s); p.WhyRebuilt != "" {
		return p
	}

	var changes []string
	for _, c := range changedFields(s) {
		if columnWithID(s.From, c.ID) != nil {
			changes = append(changes, "the mapping of "+c.Name)
		}
	}
	changes = append(changes, slices.Sorted(maps.Keys(changedSettings(s.From, s.Table)))...)
	if len(changes) > 0 {
		p.InPlace = "the index keeps its documents, and changes " + strings.Join(changes, ", ")
	}
	return p
}

// whyRebuilt returns why a step needs a new index, or "".
func whyRebuilt(s *replica.Step) string {
	for _, from := range s.From.Columns {
		switch to := columnWithID(s.Table, from.ID); {
		case to == nil:
			return "a new index is needed to drop the field " + from.Name
		case to.Name != from.Name:
			return fmt.Sprintf("a new index is needed to rename the field %s to %s", from.Name, to.Name)
		case withoutRevision(to.Native) != withoutRevision(from.Native) || !haveSameForms(from.Type, to.Type) || !haveSameBytes(from, *to):
			return "a new index is needed for another type of the field " + to.Name
		case !reflect.DeepEqual(indexingOf(fieldOf(from)), indexingOf(fieldOf(*to))):
			return "a new index is needed for another mapping of the field " + to.Name
		}
	}

	for _, to := range s.Table.Columns { // a vector field needs settings that are fixed
		if columnWithID(s.From, to.ID) == nil && isVectorType(fieldTypeOf(to.Native)) {
			return "a new index is needed for the vector field " + to.Name
		}
	}

	for _, name := range slices.Sorted(maps.Keys(changedSettings(s.From, s.Table))) {
		if !slices.ContainsFunc(dynamicSettings, func(prefix string) bool { return strings.HasPrefix(name, "index."+prefix) }) {
			return "a new index is needed for the setting " + name
		}
	}
	return ""
}

func columnWithID(t *replica.Table, id string) *replica.Column {
	if i := slices.IndexFunc(t.Columns, func(c replica.Column) bool { return c.ID == id }); i >= 0 {
		return &t.Columns[i]
	}
	return nil
}

func fieldOf(c replica.Column) object {
	field, _ := fieldsOf([]replica.Column{c})[c.Name].(object)
	return field
}

// indexingOf removes the search parameters from a field and from the fields within it, and returns the field.
func indexingOf(field object) object {
	for _, name := range searchParameters {
		delete(field, name)
	}
	for _, group := range []string{"fields", "properties"} {
		inner, _ := field[group].(object)
		for _, value := range inner {
			if subfield, isObject := value.(object); isObject {
				indexingOf(subfield)
			}
		}
	}
	return field
}

// haveSameForms reports whether the _source has the values of two types in the same form, also within embedded rows.
func haveSameForms(a, b *table.Type) bool {
	rowA, rowB := embeddedIn(a), embeddedIn(b)
	if rowA == nil || rowB == nil {
		return formOf(a) == formOf(b) && (formOf(a) != placeForm || chosenTypeOf(a) == chosenTypeOf(b))
	}
	return slices.EqualFunc(rowA.Fields, rowB.Fields, func(x, y table.Field) bool { return haveSameForms(x.Type, y.Type) })
}

// changedFields returns the columns that a step adds, or gives another mapping.
func changedFields(s *replica.Step) []replica.Column {
	return slices.DeleteFunc(slices.Clone(s.Table.Columns), func(to replica.Column) bool {
		from := columnWithID(s.From, to.ID)
		return from != nil && reflect.DeepEqual(fieldOf(*from), fieldOf(to))
	})
}

// changedSettings returns the user's settings in which a table differs from an earlier one. A setting that the user has removed
// is nil.
func changedSettings(from, to *replica.Table) object {
	before, changed := userSettings(from.Columns), userSettings(to.Columns)
	for name, value := range before {
		if now, isSet := changed[name]; !isSet {
			changed[name] = nil
		} else if now == value {
			delete(changed, name)
		}
	}
	return changed
}

// alterInPlace updates the settings and the mapping of an index. If the server refuses the step, the index stays as it was.
func (t *Target) alterInPlace(ctx context.Context, s *replica.Step, index string, present presentMapping) error {
	if err := t.changeSettings(ctx, s.From, s.Table, index); err != nil {
		return blameUser(s.Table, err)
	}

	err := blameUser(s.Table, t.putFields(ctx, s, index, present))
	if table.IsRejection(err) {
		if undoErr := t.changeSettings(ctx, s.Table, s.From, index); undoErr != nil {
			return undoErr
		}
	}
	return err
}

// changeSettings updates those of the user's settings of an index that differ between two versions of its table.
func (t *Target) changeSettings(ctx context.Context, from, to *replica.Table, index string) error {
	changed := changedSettings(from, to)
	if len(changed) == 0 {
		return nil
	}

	usual, err := t.definitionOf(ctx, to, nil, 0)
	if err != nil {
		return err
	}
	for name := range changed {
		changed[name] = usual.Settings[name] // nil stands for the server's default
	}

	request := esapi.IndicesPutSettingsRequest{Index: cluster.InPath(index), Body: cluster.JSONBody(changed)}
	return t.call(ctx, "changing the settings of index "+index, request, nil)
}

// putFields adds and changes the fields of a step, and notes its columns in the _meta (I6).
func (t *Target) putFields(ctx context.Context, s *replica.Step, index string, present presentMapping) error {
	changed := changedFields(s)
	fields := fieldsOf(changed)
	if err := t.adaptToServer(ctx, changed, fields, object{}); err != nil {
		return err
	}
	described := metaOf(s.Table.Columns)
	templated, err := t.applyTemplatesInPlace(ctx, s, present, fields)
	if err != nil {
		return err
	}
	described.Templated = append(present.Meta.Templated, templated...)
	if err := t.keepPreparedFields(ctx, s.Table, fields); err != nil {
		return err
	}

	body := object{"_meta": described, "properties": fields}
	request := esapi.IndicesPutMappingRequest{Index: cluster.InPath(index), Body: cluster.JSONBody(body)}
	return t.call(ctx, "changing the fields of index "+index, request, nil)
}

// Unstage implements [replica.Rebuilder].
func (t *Target) Unstage(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(*slot) error { return t.dropStaging(ctx, s.Table.Name.Table) })
}
