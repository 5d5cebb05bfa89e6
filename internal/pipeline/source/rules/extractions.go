package rules

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/jsonfields"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// extractedPrefix begins the ID of an extracted column.
const extractedPrefix = "extract:"

func (r *rule) extracts(name string) bool {
	_, exists := r.Extract[name]
	return exists
}

func (r *rule) compileExtractions() (err error) {
	r.fields = map[string]*jsonfields.Field{}
	for _, name := range slices.Sorted(maps.Keys(r.Extract)) {
		switch e := r.Extract[name]; {
		case name == "" || e.From == "" || e.Path == "" || e.Type == "":
			err = errors.New("it needs a name, from, path and type, as in city: {from: details, path: address.city, type: text}")
		case r.Add[name] != "":
			err = errors.New("add makes a column of this name too. Choose another")
		case strings.EqualFold(name, e.From):
			err = errors.New("the column with the JSON has this name. Choose another")
		case slices.Contains(r.Key, name):
			err = errors.New("it may be null, so it can't be in the key. Name other columns there")
		default:
			r.fields[name], err = jsonfields.New(e.Path, e.Type)
		}
		if err != nil {
			return fmt.Errorf("extract: column %s: %w", name, err)
		}
	}

	return r.checkExtractedMasks(strings.EqualFold, func(name string) hiding {
		if !r.extracts(name) && !r.listsName(name) && r.hidingOf(name) == shown {
			return excluded
		}
		return r.hidingOf(name)
	})
}

func (h hiding) isMask() bool { return h == hashed || h == nulled }

// checkExtractedMasks returns an error if the targets would get the same value both masked and in the clear.
// The column with the JSON of a masked field is no such case, since it waits for an approval.
func (r *rule) checkExtractedMasks(isSameColumn func(a, b string) bool, hidingOf func(name string) hiding) error {
	names := slices.Sorted(maps.Keys(r.Extract))
	for _, name := range names {
		from, own := r.Extract[name].From, hidingOf(name)
		switch {
		case own == shown && hidingOf(from).isMask():
			return fmt.Errorf("extract: column %s comes from the masked column %s. Mask it too, or exclude %[2]s instead", name, from)
		case !own.isMask():
			continue
		}

		for _, other := range names {
			if isSameColumn(r.Extract[other].From, from) && r.fields[other].Overlaps(r.fields[name]) && hidingOf(other) == shown {
				return fmt.Errorf("extract: column %s has a mask, but %s still has its clear value. Remove or mask %[2]s", name, other)
			}
		}
	}
	return nil
}

// extractor makes the values of an extracted column.
type extractor struct {
	*jsonfields.Field
	name   string
	hidden hiding

	source int // -1 if the table lacks the column with the JSON
	from   *table.Type

	misfit error // the failure for a value that the column does not hold, or nil if the rule wants null for that

	text, value, field []byte // reused
}

// forUser returns a copy of the extractor for an expression or an output.
func (e *extractor) forUser() *extractor {
	own := *e
	own.value = []byte{}
	return &own
}

// fieldIn returns the encoded field for a row. It is valid until the next call.
func (e *extractor) fieldIn(row *sourcedb.Row) ([]byte, error) {
	value, fits := e.valueIn(row)
	if !fits {
		return null, e.misfit
	}
	if value == nil {
		return null, nil
	}

	e.value = value
	e.field, _ = connectapi.AppendNested(e.field[:0], connectapi.NewValue(e.Type.Schema, value)) // only null could fail
	return e.field, nil
}

func (e *extractor) valueIn(row *sourcedb.Row) (_ []byte, fits bool) {
	document, fits := e.documentIn(row)
	if document == nil {
		return nil, fits
	}
	return e.Append(e.value[:0], document)
}

// documentIn returns the JSON of a row, or nil. It reports false if the row has a text there that is no JSON.
func (e *extractor) documentIn(row *sourcedb.Row) (_ []byte, fits bool) {
	if e.source < 0 || slices.Contains(row.Unavailable, e.source) {
		return nil, true
	}
	in := connectapi.NewReader(row.Value(e.source))
	document := in.Value(e.from.Schema)
	if document.IsNull() || !canHoldJSON(e.from) {
		return nil, true
	}

	text := document.Encoded()
	if !e.from.IsText() && e.from.Kind != table.Bytes { // such as a struct of Avro or Parquet
		var err error
		if e.text, err = e.from.AppendText(e.text[:0], document); err != nil {
			return nil, false
		}
		text = e.text
	}
	if e.from.Kind != table.JSON && !json.Valid(text) {
		return nil, len(bytes.TrimSpace(text)) == 0
	}
	return text, true
}

// canHoldJSON reports whether a value of a type may be an object or an array, or the text of one.
func canHoldJSON(t *table.Type) bool {
	switch t.Kind {
	case table.JSON, table.String, table.Bytes, table.Array, table.Map, table.Struct, table.Untyped:
		return true
	}
	return false
}

// extendedTable is a table as expressions see it. Its last columns are the extracted ones.
type extendedTable struct {
	*Table
	extractors []*extractor
}

// extractorOf returns nil for a column of the source.
func (t extendedTable) extractorOf(column int) *extractor {
	if i := column - len(t.Columns) + len(t.extractors); i >= 0 {
		return t.extractors[i]
	}
	return nil
}

// extend returns a table with the columns that its rule extracts. They take the place of the source's columns with their names.
func (s *Set) extend(p *Result, t *Table) extendedTable {
	r := s.ruleFor(t.Name)
	if len(r.Extract) == 0 {
		return extendedTable{Table: t}
	}

	hidingOf := func(name string) hiding {
		if r.extracts(name) {
			return s.hidingOf(t, columnNamed(name))
		} else if i := t.Find(name); i >= 0 {
			return cmp.Or(s.hidingOf(t, &t.Columns[i]), s.hidingByRules(t, i)) // a mask counts even if it is unlisted
		}
		return excluded
	}
	isSameColumn := func(a, b string) bool { return t.Find(a) >= 0 && t.Find(a) == t.Find(b) }
	if err := r.checkExtractedMasks(isSameColumn, hidingOf); err != nil { // the masks of former names count now
		p.note(fmt.Errorf("table %s: %w", t.Name, err))
	}

	extended := extendedTable{Table: &Table{Name: t.Name, Columns: slices.Clone(t.Columns)}}
	for i, c := range t.Columns {
		if r.extracts(c.Name) {
			extended.Columns[i].Name = ""
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Extract)) {
		given := r.Extract[name]
		e := &extractor{Field: r.fields[name], name: name, hidden: hidingOf(name)}
		if e.source = t.Find(given.From); r.OnError != streamspec.SetNullOnError {
			e.misfit = failure(fmt.Sprintf("column %s is no JSON, or has a value at %s that the type %s of column %s does not hold",
				given.From, given.Path, given.Type, name))
		}
		p.identity = append(p.identity, name, given.Path, given.Type, e.hidden)
		if e.source >= 0 {
			e.from = table.TypeOf(t.Columns[e.source].Schema.Schema)
			p.identity = append(p.identity, t.Columns[e.source].ID, textForm(e.from))
		}
		if s.TakesLastMembers && e.source >= 0 && e.from.SourceType() != "JSONB" { // jsonb has each member once
			e.Field = e.OfLastMembers()
		}

		// In a topic, one odd message may have given the column its type. Its values then have no fields.
		if e.source >= 0 && !canHoldJSON(e.from) && !s.SplitsFields {
			p.note(fmt.Errorf("table %s: extract reads %s from column %s, whose type %s can't hold JSON. Name a column "+
				"with JSON or text in from, or compute the value with add", t.Name, name, given.From, e.from))
		}

		c := tablestream.Column{ID: extractedPrefix + name, Name: name, ExtractedFrom: given.From, IsBackfilled: true}
		c.Schema.Schema, c.ExtractedPath = e.Type.Schema, given.Path
		extended.Columns, extended.extractors = append(extended.Columns, Column{Column: c}), append(extended.extractors, e)
	}
	return extended
}

// addExtracted adds the outputs for the extracted columns of a table.
func (p *Result) addExtracted(projection *Projection, t extendedTable) {
	for i := range t.Columns {
		e := t.extractorOf(i)
		switch {
		case e == nil || e.hidden == excluded:
		case projection.indexOf(e.name) >= 0:
			p.note(fmt.Errorf("table %s has a column %s, so its rule can't extract one. Use another name", t.Name, e.name))
		default:
			o := outputWithMask(t.Table, i, e.hidden)
			o.source = e.source
			if !o.isNulled {
				o.extracted = e.forUser()
			}
			p.noteHash(projection, o)
			projection.outputs = append(projection.outputs, o)
		}
	}
}

// ExtractsFrom reports whether the rule of a table reads JSON in a column.
func (s *Set) ExtractsFrom(t *Table, column int) bool {
	for _, e := range s.ruleFor(t.Name).Extract {
		if t.Find(e.From) == column {
			return true
		}
	}
	return false
}

// PathCheck looks for the paths of extract in some rows of a table. A missing field is null, so a misspelled path would
// otherwise only show as an empty column.
type PathCheck struct {
	table   tablestream.Name
	rule    *rule
	missing []*extractor   // whose fields no row has had so far
	counts  map[string]int // of the documents, by the names of the extracted columns
}

// NewPathCheck returns a check that has seen no rows.
func (s *Set) NewPathCheck(t *Table) *PathCheck {
	extractors := s.extend(&Result{}, t).extractors
	return &PathCheck{table: t.Name, rule: s.ruleFor(t.Name), missing: extractors, counts: map[string]int{}}
}

// IsDone reports whether all fields were found.
func (c *PathCheck) IsDone() bool { return len(c.missing) == 0 }

// Add looks at a row of the source.
func (c *PathCheck) Add(row *sourcedb.Row) {
	c.missing = slices.DeleteFunc(c.missing, func(e *extractor) bool {
		document, _ := e.documentIn(row)
		if document == nil {
			return false
		}
		c.counts[e.name]++
		return e.IsIn(document)
	})
}

// Warnings returns a message for each field that none of the documents has.
func (c *PathCheck) Warnings() (messages []string) {
	for _, e := range c.missing {
		if given, count := c.rule.Extract[e.name], c.counts[e.name]; count > 0 {
			messages = append(messages, fmt.Sprintf("table %s: column %s may be null in all rows, since %s has no field %s in "+
				"the first rows (%d checked). Check the spelling and the case of its path in extract",
				c.table, e.name, given.From, given.Path, count))
		}
	}
	return messages
}
