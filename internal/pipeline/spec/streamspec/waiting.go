package streamspec

import (
	"cmp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// The changes of a table wait in its topic for as long as a target can't take them. These settings tell a sink what a user has
// decided since those records were made.
const (
	// SkippedKey is the setting of a sink with a JSON object, which has a [Skip] for some topics.
	SkippedKey = "replica.skipped"

	// HidingKey is the setting of a sink with a [Hiding] as JSON. HidingIDKey is the setting of a source with its ID.
	HidingKey   = "replica.hiding"
	HidingIDKey = "replica.hiding.id"

	// LeaveOutKey is the setting with which a mirror leaves out the rows that its target refuses.
	LeaveOutKey = "replica.leave.out.rows"
)

// CodeChangesMissing is the code of a sink's condition about a gap in a table of the mode history or soft_delete.
const CodeChangesMissing = "changes-missing"

// CodeRowsRefused is the code of a sink's condition about the rows that a table leaves out.
const CodeRowsRefused = "rows-refused"

// Skip makes a sink ignore the first records of a topic, as if the broker had deleted them.
type Skip struct {
	History string `json:"history,omitempty"` // of the topic, as in connectapi.Origin
	Before  int64  `json:"before"`            // the offset of the first record that counts
}

// Hiding describes the columns that the present rules of a pipeline hide. A source that has these rules puts the ID into its
// records. Any other record is older than the rules, and may have the values of those columns.
type Hiding struct {
	ID string `json:"id"`

	// Rules has only Match, To, Columns, Exclude, Mask, Allow, NewColumns, Add, Rename and Extract of each rule. Exclude and Mask
	// include those for all tables.
	Rules []Rule `json:"rules"`

	// Documents names the joined documents, whose fields may come from the table of any rule.
	Documents []string `json:"documents,omitempty"`

	// Tables has the table of each document and of each embedded field, by a path such as orders.customer.
	Tables map[string]string `json:"tables,omitempty"`

	// FormerNames are those that earlier rules, documents and the source have given to streams. Any of the present rules may be
	// about those.
	FormerNames []string `json:"former_names,omitempty"`

	// FormerColumns has the present names of hidden columns that the source has renamed, by their former names.
	FormerColumns map[string][]string `json:"former_columns,omitempty"`
}

// RevealedIn returns the indexes of the columns in which an older record may have values that the rules hide.
func (h *Hiding) RevealedIn(d *tablestream.Definition) (columns []int) {
	// In a merged table, a clear text may have the schema of a hash.
	isMerged := slices.ContainsFunc(d.Columns, func(c tablestream.Column) bool { return c.ID == "_shard" })
	record := olderRecord{hiding: h, definition: d, rules: h.rulesFor(d.Name), hasHashes: d.SecretID != "" && !isMerged}
	record.isMerged, record.row = isMerged, d.Columns
	derived := record.derivedColumns()
	for i, c := range d.Columns {
		if derived[i] || !isAdded(c) && record.reveals(d.Name.Table, c, !isMerged) {
			columns = append(columns, i)
		}
	}
	return columns
}

// UndecidedIn returns the columns that a definition has in clear although no rule names them, and that are no booleans.
func (h *Hiding) UndecidedIn(d *tablestream.Definition) (columns []tablestream.Column) {
	rules, revealed := h.rulesFor(d.Name), h.RevealedIn(d)
	for i, c := range d.Columns {
		name := c.NameInRules()
		isHidden := func(hidden tablestream.HiddenColumn) bool { return hidden.HasName(name) && !hidden.IsPartial() }
		allows := func(r Rule) bool {
			return r.NewColumns == AllowNewColumns || isAmong(slices.Concat(r.Allow, r.Columns))(name)
		}

		isExempt := isAdded(c) || c.ExtractedFrom != "" || c.Schema.Type() == connectapi.TypeBoolean
		if !isExempt && !slices.Contains(revealed, i) && !slices.ContainsFunc(d.Hidden, isHidden) && !slices.ContainsFunc(rules, allows) {
			columns = append(columns, c)
		}
	}
	return columns
}

// isAdded reports whether a rule computes a column, to which it may give the name of an excluded one.
func isAdded(c tablestream.Column) bool { return strings.HasPrefix(c.ID, "+") }

// rulesFor returns the rules whose tables may be in the stream with a name.
func (h *Hiding) rulesFor(name tablestream.Name) []Rule {
	isOfName := func(pattern string) bool { return tablestream.Matches(pattern, name) }
	if slices.Contains(h.Documents, name.Table) || slices.ContainsFunc(h.FormerNames, isOfName) {
		return h.Rules
	}

	leadsElsewhere := func(r Rule) bool { return r.To == "" || !isOfName(r.To) }
	rules := slices.DeleteFunc(slices.Clone(h.Rules), leadsElsewhere)
	if first := slices.IndexFunc(h.Rules, func(r Rule) bool { return isOfName(r.Match) }); first >= 0 {
		rules = append(rules, h.Rules[first])
	}
	return rules
}

// olderRecord compares the columns of a record with the present rules for its tables.
type olderRecord struct {
	hiding     *Hiding
	definition *tablestream.Definition
	rules      []Rule
	hasHashes  bool
	isMerged   bool
	row        []tablestream.Column // the columns of the definition, or the fields of the embedded row that is being compared
}

// reveals reports whether a column, or a field of a row that is embedded in it, has values that a rule hides. isOfOneTable
// is false for a merged column and for a field, whose RenamedFrom may lack a name that they have in the source.
// path is that of the column's row, as in [Hiding.Tables].
func (o olderRecord) reveals(path string, c tablestream.Column, isOfOneTable bool) bool {
	if input, isAggregate := inputOf(c); isAggregate {
		inner := o
		inner.row = []tablestream.Column{input}
		return input.Name != "" && inner.revealsColumn(path+"."+c.Name, input, false)
	}
	return o.revealsColumn(path, c, isOfOneTable)
}

// withPresentNames returns some names of a column, and those that the source may have given it since.
func (o olderRecord) withPresentNames(names []string) []string {
	all := slices.Clip(names)
	for _, name := range names {
		all = append(all, o.hiding.FormerColumns[name]...)
	}
	return all
}

// derivedColumns returns true for each column that is computed from a hidden one, in any number of steps, unless the present
// rules allow that column.
func (o olderRecord) derivedColumns() []bool {
	derived := make([]bool, len(o.row))
	var mark func(int)
	mark = func(at int) {
		if derived[at] || o.isAllowed(o.row[at]) {
			return
		}

		derived[at] = true
		for i, c := range o.row {
			if isAmong(c.Inputs)(o.row[at].NameInRules()) {
				mark(i)
			}
		}
	}

	for i, c := range o.row {
		if o.hasHiddenInput(c, isAdded(c)) {
			mark(i)
		}
	}
	return derived
}

// isAllowed reports whether a rule allows a column, or still has the expression that has computed it.
func (o olderRecord) isAllowed(c tablestream.Column) bool {
	return slices.ContainsFunc(o.rules, func(r Rule) bool {
		if isAdded(c) {
			return tablestream.ExpressionID(r.Add[c.Name]) == c.Expression
		}
		return isAmong(r.Allow)(c.NameInRules())
	})
}

// hasHiddenInput reports whether a column is computed from a hidden one, or has the JSON of a hidden field.
func (o olderRecord) hasHiddenInput(c tablestream.Column, isAdded bool) bool {
	// The source has sent a column of its own although that input was hidden already, so a user has approved it.
	isNewlyHidden := func(r Rule, name string) bool {
		wasHidden := slices.ContainsFunc(o.definition.Hidden, func(h tablestream.HiddenColumn) bool { return h.HasName(name) })
		return (isAdded || !wasHidden) && slices.ContainsFunc(o.withPresentNames([]string{name}), r.HidesName)
	}

	for _, r := range o.rules {
		for _, input := range c.Inputs {
			isOfWholeRow := isAdded && input == tablestream.UnknownInputs && r.HidesColumns()
			if isOfWholeRow || isNewlyHidden(r, input) && (isAdded || len(r.Columns) == 0) {
				return true
			}
		}

		for field, e := range r.Extract {
			if !isAdded && strings.EqualFold(e.From, c.NameInRules()) && isNewlyHidden(r, field) && !r.HidesName(e.From) {
				return true
			}
		}
	}
	return false
}

// inputOf returns the column that an aggregate is computed from, as if it were a field of an embedded row.
func inputOf(c tablestream.Column) (_ tablestream.Column, isAggregate bool) {
	text, isAggregate := c.Schema.Parameter(tablestream.AggregateParameter)
	_, name, _ := strings.Cut(text, ":")
	return tablestream.Column{Name: name, Schema: tablestream.Schema{Schema: rowIn(c)}}, isAggregate
}

// revealsColumn is like reveals for a column that is no aggregate.
func (o olderRecord) revealsColumn(path string, c tablestream.Column, isOfOneTable bool) bool {
	// A text of the source has its type in a parameter, and a hash has no parameter.
	isHash := o.hasHashes && c.Schema.AsOptional().Equal(connectapi.OptionalStringSchema)

	for _, r := range o.rules {
		names := []string{c.NameInRules()}
		if !isOfOneTable {
			names = append(names, r.namesThatBecome(c.Name)...)
		}
		if r.hidesAny(o.withPresentNames(names), isHash) || o.mayBeOf(r, path) && o.isLeftOut(r, c, names) {
			return true
		}
	}

	embedded := rowIn(c)
	if embedded.Name() != tablestream.EmbeddedName {
		return false
	}

	inner := o
	inner.row = nil
	for _, f := range embedded.Fields() {
		inner.row = append(inner.row, tablestream.Column{Name: f.Name, Schema: tablestream.Schema{Schema: f.Schema}})
	}
	return slices.ContainsFunc(inner.row, func(field tablestream.Column) bool { return inner.reveals(path+"."+c.Name, field, false) })
}

// rowIn returns the schema of a column, or of its elements if it has some.
func rowIn(c tablestream.Column) *connectapi.Schema { return cmp.Or(c.Schema.Elem(), c.Schema.Schema) }

// namesThatBecome returns a name, and those that the rule renames to it.
func (r Rule) namesThatBecome(name string) []string {
	names := []string{name}
	for from, to := range r.Rename {
		if to == name {
			names = append(names, from)
		}
	}
	return names
}

// hidesAny reports whether Exclude or Mask hides the values of a column with some names, which may be hashes already.
func (r Rule) hidesAny(names []string, isHash bool) bool {
	for column, mask := range r.Mask {
		if isAmong(names)(column) && (mask != "hash" || !isHash) {
			return true
		}
	}
	return slices.ContainsFunc(r.Exclude, isAmong(names))
}

// HidesName reports whether Exclude or Mask has a name.
func (r Rule) HidesName(name string) bool { return r.hidesAny([]string{name}, false) }

func (r Rule) listsAny(names []string) bool {
	return len(r.Columns) == 0 || slices.ContainsFunc(r.Columns, isAmong(names))
}

func isAmong(names []string) func(string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
	}
}
