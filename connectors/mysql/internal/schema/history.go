package schema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Record is a record of the schema history.
type Record struct {
	Server   string
	Position map[string]any // strings, numbers and booleans
	Time     time.Time
	Database string
	DDL      string
	Changes  []Change

	// Databases contains the character sets that have changed. That of a dropped database is empty.
	Databases map[string]string

	// Ancestries contains those that have changed.
	Ancestries []Ancestry

	// isImported marks a record of Debezium or of Penstock's first connector, whose Changes are approximate.
	isImported bool
}

// recordVersion is the version of the members that Penstock adds to Debezium's records. Version 1 has no ancestries.
const recordVersion = 2

// recordJSON is Debezium's history record, with more members that Debezium ignores.
type recordJSON struct {
	Source struct {
		Server string `json:"server"`
	} `json:"source"`
	Position map[string]any `json:"position"`
	Millis   int64          `json:"ts_ms,omitempty"`
	Database string         `json:"databaseName"`
	DDL      string         `json:"ddl"`
	Changes  []changeJSON   `json:"tableChanges"`

	Version    int               `json:"penstockVersion"`
	Databases  map[string]string `json:"penstockDatabases,omitempty"`
	Ancestries []Ancestry        `json:"penstockAncestries,omitempty"`
}

type changeJSON struct {
	Type       string         `json:"type"`
	ID         string         `json:"id"`
	PreviousID string         `json:"previousId,omitempty"`
	Table      *debeziumTable `json:"table,omitempty"`
	Comment    string         `json:"comment,omitempty"`

	Definition  *Table `json:"penstockTable,omitempty"`
	IsForgotten bool   `json:"penstockForgotten,omitempty"`
}

// Marshal returns the record as JSON.
func (r *Record) Marshal() []byte {
	record := recordJSON{
		Position:   r.Position,
		Database:   r.Database,
		DDL:        r.DDL,
		Changes:    []changeJSON{},
		Version:    recordVersion,
		Databases:  r.Databases,
		Ancestries: r.Ancestries,
	}
	record.Source.Server = r.Server
	if !r.Time.IsZero() {
		record.Millis = r.Time.UnixMilli()
	}

	for _, change := range r.Changes {
		encoded := changeJSON{Type: change.Type.String(), ID: quoteID(change.ID), IsForgotten: change.IsForgotten}
		if change.PreviousID != (TableID{}) {
			encoded.PreviousID = quoteID(change.PreviousID)
		}
		if t := change.Table; t != nil {
			encoded.Table, encoded.Comment, encoded.Definition = describeTable(t), t.Comment, t
		}
		record.Changes = append(record.Changes, encoded)
	}

	data, err := json.Marshal(record)
	if err != nil {
		panic(fmt.Sprintf("schema: the position of a history record is not JSON: %v", err))
	}

	return data
}

// ParseRecord reads a record that Penstock or Debezium has written. Integers in its position are of type int64.
func (d Dialect) ParseRecord(data []byte) (*Record, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()

	var record recordJSON
	if err := decoder.Decode(&record); err != nil {
		return nil, fmt.Errorf("reading a schema history record: %w", err)
	}
	if record.Version > recordVersion {
		return nil, errors.New("a newer version of Penstock has written the schema history; upgrade this one")
	}

	r := &Record{
		Server:     record.Source.Server,
		Position:   record.Position,
		Database:   record.Database,
		DDL:        record.DDL,
		Databases:  record.Databases,
		Ancestries: record.Ancestries,
		isImported: record.Version == 0,
	}
	if record.Millis != 0 {
		r.Time = time.UnixMilli(record.Millis)
	}

	for key, value := range r.Position {
		if number, ok := value.(json.Number); ok {
			if integer, err := number.Int64(); err == nil {
				r.Position[key] = integer
			}
		}
	}

	for _, encoded := range record.Changes {
		change, err := d.parseChange(encoded, r.Database)
		if err != nil {
			return nil, fmt.Errorf("reading table %s in a schema history record: %w", encoded.ID, err)
		}
		r.Changes = append(r.Changes, change)
	}

	return r, nil
}

func (d Dialect) parseChange(encoded changeJSON, database string) (Change, error) {
	change := Change{
		Type:        ChangeType(slices.Index(changeTypeNames, encoded.Type)),
		ID:          d.unquoteID(encoded.ID, database),
		IsForgotten: encoded.IsForgotten,
	}
	if encoded.PreviousID != "" {
		change.PreviousID = d.unquoteID(encoded.PreviousID, database)
	}

	switch {
	case change.Type < 0:
		return change, fmt.Errorf("the type of change %q is not known", encoded.Type)
	case change.Type == Drop:
	case encoded.Definition != nil:
		change.Table = encoded.Definition
	default:
		// One table that cannot be read must not make the whole history unusable.
		if change.Table = d.importTable(change.ID, encoded); change.Table == nil {
			change.Type, change.IsForgotten = Drop, true
		}
	}

	return change, nil
}

// unquoteID reads "database"."table". A name without a database is in the given one.
func (d Dialect) unquoteID(quoted, database string) TableID {
	p := newParser(d, quoted, Session{Database: database, SQLMode: modeANSIQuotes})
	if id := p.tableID(); p.err == nil && p.isAtEnd() {
		return id
	}

	// Not every writer doubles the quotes within names.
	quoted = strings.TrimSuffix(strings.TrimPrefix(quoted, `"`), `"`)
	database, name, _ := strings.Cut(strings.ReplaceAll(quoted, `\"`, `"`), `"."`)

	return d.Normalize(TableID{database, name})
}

// Replay applies a record of the schema history. If a record of Debezium has a statement that cannot be applied and
// no table changes either, its tables become unknown, which is not an error.
func (c *Catalog) Replay(r *Record) error {
	for _, change := range r.Changes {
		if change.Type != Drop && change.Table == nil {
			return fmt.Errorf("the schema history has no definition for table %s", change.ID)
		}
	}

	if r.isImported {
		c.replayImported(r)
		return nil
	}

	c.PutAncestries(r.Ancestries...)
	for name, charset := range r.Databases {
		c.SetDatabase(name, charset)
	}
	for _, change := range r.Changes {
		c.commit(change)
	}

	return nil
}
