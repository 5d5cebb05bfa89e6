package childkeys

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Table is a table whose rows a foreign key may change. It is stored as JSON.
type Table struct {
	Serial uint32         `json:"serial"`
	ID     schema.TableID `json:"id"`
	Links  []Link         `json:"links"`
	Layout *Layout        `json:"layout,omitempty"` // nil: the store lacks its rows
}

// Link is a foreign key that changes rows.
type Link struct {
	schema.ForeignKey

	// IsDoubtful marks a link that may not exist at the stream's position, or whose columns may be other ones.
	IsDoubtful bool `json:"doubtful,omitempty"`
}

// DropLinks removes the links with some names. If a name is not known, it may be one that the server has made up for a link
// without a name. Such links are doubtful then.
func (t *Table) DropLinks(names []string) {
	for _, name := range names {
		if i := slices.IndexFunc(t.Links, func(l Link) bool { return strings.EqualFold(l.Name, name) }); i >= 0 {
			t.Links = slices.Delete(t.Links, i, i+1)
			continue
		}
		for i, link := range t.Links {
			t.Links[i].IsDoubtful = link.IsDoubtful || link.Name == ""
		}
	}
}

// Layout says what the store keeps of each row of a table.
type Layout struct {
	Columns []Column `json:"columns"` // those of the key come first
	KeySize int      `json:"key_size"`
	Indexes [][]int  `json:"indexes"` // the columns of each foreign key

	Rows int64 `json:"rows,omitempty"` // that were read from the table

	// IsAhead is true while the rows may have changes that the stream has not reached yet.
	IsAhead bool `json:"ahead,omitempty"`
}

// Column is a column that the store keeps.
type Column struct {
	Name    string `json:"name"`              // in lower case
	Type    string `json:"type"`              // changes if the texts of its values may change
	Charset string `json:"charset,omitempty"` // only of a text
}

// Row has the values of some columns as texts. Nil is null.
type Row = [][]byte

func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// Names returns the names of the columns.
func (l *Layout) Names() (names []string) {
	for _, c := range l.Columns {
		names = append(names, c.Name)
	}
	return names
}

// find returns where some names are among others, or nil if one is missing.
func find(all, names []string) (indexes []int) {
	for _, name := range names {
		i := indexOfName(all, name)
		if i < 0 {
			return nil
		}
		indexes = append(indexes, i)
	}
	return indexes
}

// indexOn returns the number of the index on some columns, or -1.
func (l *Layout) indexOn(columns []string) int {
	wanted := find(l.Names(), columns)
	return slices.IndexFunc(l.Indexes, func(index []int) bool { return slices.Equal(index, wanted) })
}

// NewLayout returns the layout with some columns, of which the first ones are the key. They must include those of the links.
func NewLayout(columns []Column, keySize int, links []Link) *Layout {
	l := &Layout{Columns: columns, KeySize: keySize}
	for _, link := range links {
		if l.indexOn(link.Columns) < 0 {
			l.Indexes = append(l.Indexes, find(l.Names(), link.Columns))
		}
	}
	return l
}

// HasKey reports whether the key consists of some columns.
func (l *Layout) HasKey(names []string) bool {
	return slices.EqualFunc(l.Names()[:l.KeySize], names, strings.EqualFold)
}

// HasColumns reports whether the layout has all of some columns.
func (l *Layout) HasColumns(names []string) bool { return len(find(l.Names(), names)) == len(names) }

// Covers reports whether the layout, which may be nil, has the key, the columns and the indexes of another.
func (l *Layout) Covers(wanted *Layout) bool {
	if l == nil || !slices.Equal(l.Columns[:l.KeySize], wanted.Columns[:wanted.KeySize]) {
		return false
	}

	lacksColumn := func(c Column) bool { return !slices.Contains(l.Columns, c) }
	lacksIndex := func(index []int) bool { return l.indexOn(pick(wanted.Names(), index)) < 0 }
	return !slices.ContainsFunc(wanted.Columns, lacksColumn) && !slices.ContainsFunc(wanted.Indexes, lacksIndex)
}

func pick[T any](all []T, indexes []int) []T {
	picked := make([]T, len(indexes))
	for i, index := range indexes {
		picked[i] = all[index]
	}
	return picked
}

// Table returns the table with a name, or nil. The caller passes it to [Store.Save] after a change of its links.
func (s *Store) Table(id schema.TableID) *Table { return s.tables[id] }

// Tables returns all tables, in the order in which they were added.
func (s *Store) Tables() []*Table {
	return slices.SortedFunc(maps.Values(s.tables), func(a, b *Table) int { return cmp.Compare(a.Serial, b.Serial) })
}

// Child is a link together with its table.
type Child struct {
	Table *Table
	Link
}

// ChildrenOf returns the links of which a table is the parent.
func (s *Store) ChildrenOf(parent schema.TableID) []Child {
	if s.children == nil {
		s.children = map[schema.TableID][]Child{}
		for _, t := range s.Tables() {
			for _, link := range t.Links {
				s.children[link.Parent] = append(s.children[link.Parent], Child{t, link})
			}
		}
	}
	return s.children[parent]
}

// Knows reports whether a table is the child or the parent of a link.
func (s *Store) Knows(id schema.TableID) bool {
	return s.tables[id] != nil || len(s.ChildrenOf(id)) > 0
}

// Add adds a table without a layout.
func (s *Store) Add(id schema.TableID, links []Link) *Table {
	s.lastSerial++
	t := &Table{Serial: s.lastSerial, ID: id, Links: links}
	s.Save(t)
	return t
}

// Remove removes a table with its rows, if the store has it.
func (s *Store) Remove(id schema.TableID) {
	if t := s.tables[id]; t != nil {
		t.Links = nil
		s.Save(t)
	}
}

// SetLayout removes the rows of a table, and gives it a layout, which may be nil.
func (s *Store) SetLayout(t *Table, l *Layout) {
	if t.Layout != nil {
		s.Truncate(t)
	}
	t.Layout = l
	s.SaveLayout(t)
}

// Doubt notes that a table may have any other rows and links.
func (s *Store) Doubt(t *Table) {
	for i := range t.Links {
		t.Links[i].IsDoubtful = true
	}
	s.SetLayout(t, nil)
	s.children = nil
}

// Rename gives a table another name, also in the links that refer to it.
func (s *Store) Rename(from, to schema.TableID) {
	s.editChildren(from, func(link *Link) { link.Parent = to })
	if t := s.tables[from]; t != nil {
		s.Remove(to)
		delete(s.tables, from)
		t.ID = to
		for i, link := range t.Links { // the server renames the links that are named after their table
			if strings.HasPrefix(link.Name, from.Name+"_ibfk_") {
				t.Links[i].Name = ""
			}
		}
		s.Save(t)
	}
}

// RenameColumns gives some columns of a table the names that a map has for their old ones.
func (s *Store) RenameColumns(id schema.TableID, newNames map[string]string) {
	newName := func(name string) string {
		for old, renamed := range newNames {
			if strings.EqualFold(old, name) {
				return renamed
			}
		}
		return name
	}
	renameAll := func(names []string) (renamed []string) {
		for _, name := range names {
			renamed = append(renamed, newName(name))
		}
		return renamed
	}

	s.editChildren(id, func(link *Link) { link.ParentColumns = renameAll(link.ParentColumns) })
	t := s.tables[id]
	if t == nil {
		return
	}
	for i := range t.Links {
		t.Links[i].Columns = renameAll(t.Links[i].Columns)
	}
	for i := 0; t.Layout != nil && i < len(t.Layout.Columns); i++ {
		t.Layout.Columns[i].Name = strings.ToLower(newName(t.Layout.Columns[i].Name))
	}
	s.Save(t)
}

// editChildren changes each link of which a table is the parent.
func (s *Store) editChildren(parent schema.TableID, edit func(*Link)) {
	isEdited := map[*Table]bool{}
	for _, child := range s.ChildrenOf(parent) {
		t := child.Table
		if isEdited[t] {
			continue
		}

		isEdited[t] = true
		for i := range t.Links {
			if t.Links[i].Parent == parent {
				edit(&t.Links[i])
			}
		}
		s.Save(t)
	}
}
