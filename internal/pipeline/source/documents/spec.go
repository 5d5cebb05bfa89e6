package documents

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

const (
	maxDepth = 8
	maxNodes = 50
)

// Spec describes one kind of documents.
type Spec struct {
	Name string `json:"-"`
	Root string `json:"root"`
	Content

	IndexSettings map[string]string `json:"index_settings,omitempty"`
	MaxBytes      int               `json:"max_bytes,omitempty"` // 0: as large as a row

	// Limit is the size above which a document is left out: MaxBytes, or the limit for rows if that is lower.
	Limit int `json:"-"`

	Vectors map[string]streamspec.VectorRule `json:"vectors,omitempty"`

	tables []string // that it names
}

// Content lists the columns and the embedded tables of a document, or of a row within it.
type Content struct {
	Columns []string                     `json:"columns,omitempty"` // none: all
	Embed   map[string]*Embedding        `json:"embed,omitempty"`
	Mapping map[string]map[string]string `json:"mapping,omitempty"` // by field
}

// Embedding describes a field with the rows of another table, or with an aggregate of them.
type Embedding struct {
	Table string `json:"table"`
	Content

	// On has a column of Table, or of Through, for each join column of the enclosing table. ThroughOn has a column of Table for
	// each join column of Through. Without them, foreign keys decide.
	On        map[string]string `json:"on,omitempty"`
	Through   string            `json:"through,omitempty"`
	ThroughOn map[string]string `json:"through_on,omitempty"`

	OrderBy []string `json:"order_by,omitempty"`

	// With one of these, the field has an aggregate in the place of the rows. All but Count name a column.
	Count bool   `json:"count,omitempty"`
	Sum   string `json:"sum,omitempty"`
	Min   string `json:"min,omitempty"`
	Max   string `json:"max,omitempty"`
	Avg   string `json:"avg,omitempty"`
	List  string `json:"list,omitempty"`
}

// aggregates returns the column for each function that is set.
func (e *Embedding) aggregates() map[function]string {
	all := map[function]string{sumOf: e.Sum, minOf: e.Min, maxOf: e.Max, avgOf: e.Avg, listOf: e.List}
	maps.DeleteFunc(all, func(_ function, column string) bool { return column == "" })
	if e.Count {
		all[countOf] = ""
	}
	return all
}

// aggregate returns the function of a checked field, and its column. The function is "" if the field has rows.
func (e *Embedding) aggregate() (_ function, column string) {
	for f, column := range e.aggregates() {
		return f, column
	}
	return "", ""
}

func (e *Embedding) checkAggregate(path string) error {
	switch functions := slices.Sorted(maps.Keys(e.aggregates())); {
	case len(functions) == 0:
		return nil
	case len(functions) > 1:
		return errorAt(path, "it has both %s and %s. Give each a field of its own", functions[0], functions[1])
	case len(e.Columns)+len(e.Embed) > 0:
		return errorAt(path, "with %s it has no rows, so remove columns and embed, or give the rows a field of their own", functions[0])
	case len(e.Mapping) > 0:
		return errorAt(path, "with %s it has no fields of its own. Name it in the mapping beside embed", functions[0])
	case len(e.OrderBy) > 0 && e.List == "":
		return errorAt(path, "%s has no order, so remove order_by", functions[0])
	}
	return nil
}

// Parse reads the value of replica.documents, and returns the specs in the order of their names. maxRowBytes is the size of the
// largest row that a table stream takes.
func Parse(text string, maxRowBytes int) (specs []*Spec, _ error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}

	var byName map[string]*Spec
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&byName); err != nil {
		return nil, fmt.Errorf(`reading the documents, which are a JSON object such as {"orders": {"root": "orders"}}: %w`, err)
	}

	var problems []error
	for _, name := range sortedKeys(byName) {
		s := byName[name]
		if s == nil {
			s = &Spec{}
		}
		s.Name, s.Limit = name, min(cmp.Or(s.MaxBytes, maxRowBytes), maxRowBytes)
		specs, problems = append(specs, s), append(problems, s.check())
	}
	return specs, errors.Join(problems...)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func errorAt(path, format string, args ...any) error {
	return fmt.Errorf("document %s: %s", path, fmt.Sprintf(format, args...))
}

func (s *Spec) check() error {
	switch {
	case s.Name == "" || strings.ContainsAny(s.Name, ".\x00"):
		return fmt.Errorf("the name of a document is %q, but must be that of a table, without a dot", s.Name)
	case s.Root == "":
		return errorAt(s.Name, "it needs root, the table that has a row for each document")
	case s.MaxBytes < 0:
		return errorAt(s.Name, "max_bytes must be positive")
	}

	s.tables = []string{s.Root}
	return s.checkContent(s.Name, s.Content, 1)
}

func (s *Spec) checkContent(path string, c Content, depth int) error {
	for _, name := range sortedKeys(c.Embed) {
		e, path := c.Embed[name], path+"."+name
		switch {
		case name == "" || strings.Contains(name, "."):
			return errorAt(path, "the name of a field must not be empty or have a dot")
		case e == nil || e.Table == "":
			return errorAt(path, "it needs table, the name of the table to embed")
		case len(e.ThroughOn) > 0 && e.Through == "":
			return errorAt(path, "through_on needs through, the name of the table in between")
		case depth >= maxDepth || len(s.tables) >= maxNodes:
			return errorAt(path, "a document may have %d tables, on %d levels. Embed fewer", maxNodes, maxDepth)
		}
		if err := e.checkAggregate(path); err != nil {
			return err
		}

		if s.tables = append(s.tables, e.Table); e.Through != "" {
			s.tables = append(s.tables, e.Through)
		}
		if err := s.checkContent(path, e.Content, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// Uses reports whether the spec names a table.
func (s *Spec) Uses(table tablestream.Name) bool {
	return slices.ContainsFunc(s.tables, func(text string) bool { return isNamed(table, text) })
}

func isNamed(table tablestream.Name, text string) bool {
	return text == table.Table || len(text) == len(table.Namespace)+1+len(table.Table) && text == table.String()
}

// Takes reports whether the documents would have a column of a table, or a value that is made of it.
func (s *Spec) Takes(table tablestream.Name, column string) bool {
	return isNamed(table, s.Root) && s.lists(column) || s.embeds(table, column)
}

func (c *Content) lists(column string) bool {
	return len(c.Columns) == 0 || slices.Contains(c.Columns, column)
}

func (c *Content) embeds(table tablestream.Name, column string) bool {
	for _, e := range c.Embed {
		function, input := e.aggregate()
		takes := function == "" && e.lists(column) || function != "" && input == column
		if isNamed(table, e.Table) && takes || e.embeds(table, column) {
			return true
		}
	}
	return false
}
