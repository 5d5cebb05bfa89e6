package rules

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// shardColumn is the column of a merged table that names the shard a row came from.
const shardColumn = streamspec.ShardColumn

// Result maps one or more source tables to one replicated table.
type Result struct {
	Definition  *tablestream.Definition // not sealed; nil if the columns of a table are not known
	Projections []*Projection           // one for each table
	IsMerged    bool

	// Problem, if set, is why no row may be sent, with the remedy. Only the names in Definition are valid then.
	Problem error

	identity []any  // all that the epoch depends on
	hidings  []any  // the columns that are masked or left out, by their names, and the vectors
	secretID string // empty unless a column is hashed
}

// Digest returns a short text that is the same for equal values, which must fit into JSON.
func Digest(values ...any) string {
	text, _ := json.Marshal(values)
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:10])
}

// noEffect is the digest of rules that filter, hide and compute nothing. An empty digest would say that the rules are not known.
const noEffect = "none"

// DigestFor returns a digest of what the rules for some tables filter, hide and compute, including the rules for their former
// names. It is never empty, and does not depend on the tables' columns.
func (s *Set) DigestFor(tables []*Table) string {
	isUsed, isMerged := map[*rule]bool{}, len(tables) > 1
	for _, t := range tables {
		for _, r := range s.rulesOf(t) {
			isUsed[r] = true
		}
		isMerged = isMerged || s.Merges(t.Name)
	}

	var used []*rule
	for _, r := range s.withCommon(s.rules...) {
		if isUsed[r] {
			used = append(used, r)
		}
	}
	if isMerged {
		return digestWithMatches(used)
	}
	return digestOfEffects(used)
}

// DigestForDocuments is like [Set.DigestFor] for joined documents, which may embed any table.
func (s *Set) DigestForDocuments() string { return digestWithMatches(s.withCommon(s.rules...)) }

func (r *rule) hasEffect() bool {
	return r.HidesColumns() || r.Where != "" || len(r.Add)+len(r.Extract) > 0
}

func digestOfEffects(rules []*rule) string {
	var parts []any
	for _, r := range rules {
		if r.hasEffect() {
			parts = append(parts, r.Where, r.Exclude, r.Mask, r.Columns, r.Add, r.Extract)
		}
	}
	if parts == nil {
		return noEffect
	}
	return Digest(parts...)
}

// digestWithMatches also covers which tables each rule is for. A rule without effect counts if it comes before a rule with one,
// since it can take tables away from that rule.
func digestWithMatches(rules []*rule) string {
	for len(rules) > 0 && !rules[len(rules)-1].hasEffect() {
		rules = rules[:len(rules)-1]
	}
	if len(rules) == 0 {
		return noEffect
	}

	parts := []any{digestOfEffects(rules)}
	for _, r := range rules {
		parts = append(parts, r.Match, r.hasEffect())
	}
	return Digest(parts...)
}

// Apply returns the result for the tables that go into a replicated table, which are given in the order of their names.
func (s *Set) Apply(name tablestream.Name, tables []*Table) *Result {
	p := s.apply(&Result{IsMerged: len(tables) > 1 || s.Merges(tables[0].Name)}, name, tables)
	s.addVectors(p, tables)
	return p
}

// ApplyAlone returns the result for the rows of one table, even if its rule merges it with others. It has no vectors
// and no originals.
func (s *Set) ApplyAlone(t *Table) *Result {
	p := s.apply(&Result{}, t.Name, []*Table{t})
	for _, projection := range p.Projections {
		projection.sendsOriginals = false
	}
	return p
}

func (s *Set) apply(p *Result, name tablestream.Name, tables []*Table) *Result {
	if slices.ContainsFunc(tables, func(t *Table) bool { return len(t.Columns) == 0 }) {
		return p
	}

	for _, t := range tables {
		p.Projections = append(p.Projections, s.project(p, t))
	}

	var lists map[string][]string
	if p.IsMerged {
		lists = s.listsOfMerged(tables, p.Projections)
		p.merge(name, tables, s.Server)
	} else {
		lists = s.listsOf(tables)
	}

	first := p.Projections[0]
	p.Definition = &tablestream.Definition{Name: name, Epoch: Digest(p.identity...), Key: first.key, SecretID: p.secretID}
	for _, o := range first.outputs {
		p.Definition.Columns = append(p.Definition.Columns, o.Column)
	}
	p.Definition.Lists, p.Definition.Hidden = lists, s.hiddenColumnsOf(tables)
	s.addMapping(p, tables)
	return p
}

// Hidden returns the value for [streamformat.Header.Hidden]. Unlike the epoch, it is the same in each pipeline with the same rules.
func (p *Result) Hidden() string {
	if len(p.hidings) == 0 {
		return ""
	}
	return Digest(p.hidings, p.secretID)
}

// HiddenInDocuments is like [Result.Hidden] for joined documents, which may embed any table.
func (s *Set) HiddenInDocuments(d *tablestream.Definition) string {
	hidings := []any{d.SecretID, d.Vectors}
	for _, c := range d.Columns {
		hidings = append(hidings, c.Name)
	}
	for _, r := range s.withCommon(s.rules...) {
		if len(r.Mask)+len(r.Exclude)+len(r.Columns) > 0 {
			hidings = append(hidings, r.Match, r.Mask, r.Exclude, r.Columns)
		}
	}
	return Digest(hidings...)
}

// exclusion is a part of the identity that only says which columns are left out.
type exclusion struct{ value any }

func (e exclusion) MarshalJSON() ([]byte, error) { return json.Marshal(e.value) }

func (p *Result) noteExclusion(values ...any) {
	for _, value := range values {
		p.identity = append(p.identity, exclusion{value})
	}
}

// BaseEpoch returns the value for [streamformat.Header.BaseEpoch].
func (p *Result) BaseEpoch() string {
	base := slices.DeleteFunc(slices.Clone(p.identity), func(part any) bool {
		_, isExclusion := part.(exclusion)
		return isExclusion
	})

	// A column of a merged table stays if only some shards exclude it, and a vector may be made of an excluded column.
	if len(base) == len(p.identity) || p.IsMerged || p.Definition == nil || p.Definition.Epoch != Digest(p.identity...) {
		return ""
	}
	return Digest(base...)
}

func (p *Result) note(problem error) {
	p.Problem = cmp.Or(p.Problem, problem)
}

// project returns the projection of a table by itself.
func (s *Set) project(p *Result, t *Table) *Projection {
	r := s.ruleFor(t.Name)
	projection := &Projection{mac: hmac.New(sha256.New, s.secret), sendsOriginals: s.SendsOriginals}
	projection.setsNull = r.OnError == streamspec.SetNullOnError
	p.identity = append(p.identity, t.Epoch, r.Where, r.Add)
	if projection.setsNull { // without it, those nulls are wrong
		p.identity = append(p.identity, r.OnError)
	}
	p.noteExclusion(s.describeLists(t)...)
	p.hidings = append(p.hidings, s.describeLists(t)...)

	key, err := s.keyOf(t)
	p.note(cmp.Or(err, r.checkNewNames(t), s.checkMasks(t), s.checkWaits(t, key)))
	projection.key = make([]int, len(key))
	projection.isKeyEnforced = len(t.Key) > 0
	for i := range t.Columns {
		hidden := s.hidingOf(t, &t.Columns[i])
		if hidden == excluded { // so that no target keeps the values that it had before
			p.noteExclusion(t.Columns[i].ID, hidden)
		} else if hidden != shown {
			p.identity = append(p.identity, t.Columns[i].ID, hidden)
		}
		if hidden != shown {
			p.hidings = append(p.hidings, t.Columns[i].Name, hidden)
		}
		if hidden == excluded || !s.isListed(t, i) {
			continue
		}

		if s.waits(t, i) && !slices.Contains(key, i) {
			if hidden = s.hidingAt(t, i); hidden == excluded {
				continue
			}
			if len(key) == 0 { // targets find such rows by all their values
				p.identity = append(p.identity, t.Columns[i].ID, hidden)
			}
		}

		o := outputWithMask(t, i, hidden)
		p.noteHash(projection, o)

		// Such a new column needs a load, and a hidden value must not be sent.
		if hidden != shown || t.Columns[i].WasUnlisted || slices.Contains(key, i) {
			o.Fill = ""
		}
		if inKey := slices.Index(key, i); inKey >= 0 {
			projection.key[inKey], o.Schema.Schema = len(projection.outputs), o.Schema.AsRequired()
		}
		projection.outputs = append(projection.outputs, o)
	}

	p.rename(projection, r, t)

	extended := s.extend(p, t)
	p.addFilter(projection, r, extended)
	p.addExtracted(projection, extended)
	p.addComputed(projection, r, extended)
	return projection
}

// textForm returns a text that is equal for two types in which the same value has the same text.
func textForm(t *table.Type) string {
	if t.Kind.IsInteger() {
		return "integer"
	}
	return t.Kind.String() + strconv.Itoa(t.Scale)
}

func (p *Result) addFilter(projection *Projection, r *rule, t extendedTable) {
	if r.where != nil {
		projection.where = p.bind(projection, r.where, t, "")
		if column := projection.where.missing; column != "" {
			p.note(fmt.Errorf("table %s lacks the column %s, which where uses. Correct the rule", t.Name, column))
		}
	}
}

func (p *Result) addComputed(projection *Projection, r *rule, t extendedTable) {
	for _, name := range slices.Sorted(maps.Keys(r.added)) {
		if projection.indexOf(name) >= 0 {
			p.note(fmt.Errorf("table %s has a column %s, so its rule can't add one. Exclude it, or use another name", t.Name, name))
			continue
		}

		o := output{computed: p.bind(projection, r.added[name], t, name)}
		o.ID, o.Name, o.IsBackfilled, o.Schema.Schema = "+"+name, name, true, o.computed.resultSchema()
		o.Inputs, o.Expression = r.added[name].inputNames(), tablestream.ExpressionID(r.Add[name])
		projection.outputs = append(projection.outputs, o)
	}
}

// inputNames returns the Inputs of the column that an expression computes.
func (e *expression) inputNames() []string {
	if e.usesWholeRow {
		return []string{tablestream.UnknownInputs}
	}
	return slices.Sorted(slices.Values(e.columns))
}

// bind returns the evaluator of an expression for a table. column is the one that it computes, or empty for the filter.
func (p *Result) bind(projection *Projection, e *expression, t extendedTable, column string) *evaluator {
	found, v := e.review(t.Table), e.bind(t.Table)
	p.identity = append(p.identity, v.describeInputs(t.Table))
	for i, in := range v.inputs {
		if extracted := t.extractorOf(in.column); extracted != nil {
			v.inputs[i].column, v.inputs[i].extracted = extracted.source, extracted.forUser()
			if column == "" && extracted.source < 0 && slices.Contains(e.required, in.name) {
				v.missing = t.Columns[in.column].ExtractedFrom
			}
		}
	}

	if v.subject = "where"; column != "" {
		v.subject = "the expression of column " + column
	}
	for i, m := range found.mismatches {
		if e.isCondition && m.letsRowsThrough {
			p.note(fmt.Errorf("table %s: where may let rows through by mistake. It compares %s", t.Name, m.text))
		} else if i == 0 {
			projection.Warnings = append(projection.Warnings, connectapi.Condition{
				Code:     CodeNeverEqual,
				Subject:  connectapi.Subject{Table: t.Name.String(), Column: column},
				Severity: connectapi.SeverityWarning,
				Message:  fmt.Sprintf("table %s: %s compares %s", t.Name, v.subject, m.text),
			})
		}
	}
	if len(found.conversions) == 0 {
		return v
	}

	p.identity, projection.ConvertsBooleans = append(p.identity, "booleans", len(found.conversions)), true
	if converted, err := compileWith(e.text, found.conversions); err == nil {
		v.expression = converted
	} else {
		p.note(fmt.Errorf("table %s: %s: %w. Compare its BOOLEAN columns with 0 or 1", t.Name, v.subject, err))
	}
	return v
}

func (p *Projection) indexOf(name string) int {
	return slices.IndexFunc(p.outputs, func(o output) bool { return o.Name == name })
}

// KeyNames returns the names of the columns in the key.
func (p *Projection) KeyNames() (names []string) {
	for _, i := range p.key {
		names = append(names, p.outputs[i].Name)
	}
	return names
}

// merge aligns the columns of all projections by name, and adds the shard column.
func (p *Result) merge(name tablestream.Name, tables []*Table, server string) {
	keyNames := p.Projections[0].KeyNames()
	columns := []tablestream.Column{{ID: shardColumn, Name: shardColumn, Schema: tablestream.Schema{Schema: connectapi.StringSchema}}}
	indexes := map[string]int{shardColumn: 0}

	for i, projection := range p.Projections {
		t := tables[i]
		p.identity = append(p.identity, t.Name, t.Reshapes)
		if own := projection.KeyNames(); !slices.Equal(own, keyNames) {
			p.note(fmt.Errorf("the tables %s and %s can't be merged, since they have the keys %q and %q. Give them the same key",
				tables[0].Name, t.Name, keyNames, own))
		}

		for _, o := range projection.outputs {
			switch known, isKnown := indexes[o.Name]; {
			case o.Name == shardColumn:
				p.note(fmt.Errorf("table %s can't be merged, since it has a column %s. Exclude that", t.Name, shardColumn))
			case isKnown:
				columns[known].Schema.Schema = commonSchema(columns[known].Schema.Schema, o.Schema.Schema)
			default:
				indexes[o.Name] = len(columns)
				columns = append(columns, tablestream.Column{
					ID: "." + o.Name, Name: o.Name, Schema: o.Schema, Dimensions: o.Dimensions, IsPoint: o.IsPoint,
					RenamedFrom: o.RenamedFrom, ExtractedFrom: o.ExtractedFrom, ExtractedPath: o.ExtractedPath,
				})
			}
		}
	}

	var key []int
	for _, column := range keyNames {
		key = addTo(key, 0, indexes[column])
	}
	for i := 1; i < len(columns); i++ {
		if c := &columns[i]; slices.Contains(key, i) {
			c.Schema.Schema = c.Schema.AsRequired()
		} else {
			c.Schema.Schema = c.Schema.AsOptional()
		}
	}

	for i, projection := range p.Projections {
		shard := tables[i].Name.String()
		if server != "" {
			shard = streamspec.ShardPrefix(server) + shard
		} else if tables[i].Name.Namespace == name.Namespace {
			shard = tables[i].Name.Table
		}
		projection.fit(columns, key, shard)

		for _, o := range projection.outputs {
			if o.isText && o.readsColumn() { // a sink would not see that the texts of old rows are other ones now
				p.identity = append(p.identity, o.Name, textForm(o.from))
			}
		}
	}
}

// fit gives a projection the columns of a merged table.
func (p *Projection) fit(columns []tablestream.Column, key []int, shard string) {
	outputs := make([]output, len(columns))
	outputs[0].constant = connectapi.AppendString(nil, shard)
	for i, column := range columns {
		switch own := p.indexOf(column.Name); {
		case i == 0:
		case own < 0:
			outputs[i].constant = null
		default:
			o := p.outputs[own]
			o.isText = o.isText || !isEncodedAlike(o.Schema.Schema, column.Schema.Schema)
			outputs[i] = o
		}
		outputs[i].Column = column
	}
	p.outputs, p.key = outputs, key
}

// isEncodedAlike reports whether the same bytes mean the same value in two schemas.
func isEncodedAlike(a, b *connectapi.Schema) bool {
	x, y := table.TypeOf(a), table.TypeOf(b)
	switch {
	case x.Kind.IsInteger() && y.Kind.IsInteger():
		return true
	case x.Kind == table.Array && y.Kind == table.Array:
		return a.Elem().Equal(b.Elem())
	}
	return a.Type() == b.Type() && a.Name() == b.Name() && x.Scale == y.Scale
}

// lengthOf returns the length of a column's type in the source, or 0 if it is not known.
func lengthOf(s *connectapi.Schema) int {
	text, _ := s.Parameter("__debezium.source.column.length")
	length, _ := strconv.Atoi(text)
	return length
}

// commonSchema returns a schema for the values of two: the wider one, or else text.
func commonSchema(a, b *connectapi.Schema) *connectapi.Schema {
	if a.AsOptional().Equal(b.AsOptional()) {
		return a
	}
	if !isEncodedAlike(a, b) {
		return connectapi.OptionalStringSchema
	}

	x, y := table.TypeOf(a), table.TypeOf(b)
	switch {
	case x.Kind == table.String:
		return connectapi.OptionalStringSchema
	case x.Kind == table.Bytes:
		return connectapi.OptionalBytesSchema
	case x.Kind == table.Decimal && (x.Precision == 0 || y.Precision == 0) && x.Precision != y.Precision:
		return connectapi.OptionalStringSchema
	case x.Kind == table.Decimal && x.Precision == y.Precision && x.FitsDouble() && !y.FitsDouble():
		return b
	case cmp.Or(cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Precision, y.Precision), cmp.Compare(lengthOf(a), lengthOf(b))) < 0:
		return b
	}
	return a
}
