package tables

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// Options say what a target may do.
type Options struct {
	AppliesCDC bool // tables have keys
	Creates    bool
	Evolves    bool
}

// Target implements [table.Target] and [table.Encoder].
type Target struct {
	client  *server.Client
	options Options

	engines map[string]engine // of the described tables that have a key
	spare   chan []byte       // holds the memory of a request that has ended
}

// engine has the arguments of a ReplacingMergeTree, which are names of columns.
type engine struct{ version, deleted string }

// New returns a target, which closes the client with itself.
func New(client *server.Client, options Options) *Target {
	return &Target{client: client, options: options, engines: map[string]engine{}, spare: make(chan []byte, 1)}
}

// Describe implements [table.Target]. It leaves out the columns that no field can be written into.
func (t *Target) Describe(ctx context.Context, name string) (*table.Definition, error) {
	isKey := "'0'"
	if t.options.AppliesCDC {
		isKey = "toString(is_in_sorting_key)"
		if err := t.describeEngine(ctx, name); err != nil {
			return nil, err
		}
	}
	rows, err := t.client.Query(ctx, fmt.Sprintf("SELECT name, type, %s FROM system.columns WHERE database = %s AND table = %s "+
		"AND default_kind NOT IN ('MATERIALIZED', 'ALIAS')", isKey, server.Literal(t.client.Database()), server.Literal(name)))
	if err != nil || len(rows) == 0 {
		return nil, err
	}

	d := &table.Definition{Name: name}
	e, hasKey := t.engines[name]
	for _, row := range rows {
		switch column, native := row[0], row[1]; {
		case column == e.version && native != "UInt64":
			return nil, fmt.Errorf("its version column %s is a %s. Give it the type UInt64", column, native)
		case column != e.version && column != e.deleted:
			d.Columns = append(d.Columns, table.Column{Name: column, Native: native})
		}
		if hasKey && row[2] == "1" {
			d.Key = append(d.Key, row[0])
		}
	}
	return d, nil
}

// replacingEngine also matches ReplicatedReplacingMergeTree and SharedReplacingMergeTree, whose first arguments are strings.
var replacingEngine = regexp.MustCompile("^\\w*ReplacingMergeTree\\((?:'[^']*', )*`?([^,'`()]+)`?, `?([^,'`()]+)`?\\)")

func (t *Target) describeEngine(ctx context.Context, name string) error {
	if err := t.client.Check(ctx, true); err != nil {
		return err
	}
	rows, err := t.client.Query(ctx, fmt.Sprintf("SELECT engine_full FROM system.tables WHERE database = %s AND name = %s",
		server.Literal(t.client.Database()), server.Literal(name)))
	if err != nil || len(rows) == 0 {
		return err
	}

	delete(t.engines, name)
	if match := replacingEngine.FindStringSubmatch(rows[0][0]); match != nil {
		t.engines[name] = engine{version: match[1], deleted: match[2]}
	} else if strings.Contains(rows[0][0], "ReplacingMergeTree") {
		return errors.New("its engine can't delete rows. Create it with ReplacingMergeTree(_version, is_deleted)")
	}
	return nil
}

var signedIntegers = []string{"Int8", "Int16", "Int32", "Int64"}

// NativeType implements [table.Target]. Only a number that allows null is widened, which excludes the columns of a key.
func (t *Target) NativeType(of *table.Type, existing string) (string, error) {
	wanted := server.TypeFor(of)
	if existing == "" {
		return server.Nullable(wanted), nil
	}
	if !t.options.AppliesCDC || !t.options.Evolves || !strings.HasPrefix(existing, "Nullable(") {
		return existing, nil
	}

	from, to := server.ParseType(existing), server.ParseType(wanted)
	switch size := slices.Index(signedIntegers, from.Name); {
	case size >= 0 && slices.Index(signedIntegers, to.Name) > size, from.Name == "Float32" && to.Name == "Float64":
		return server.Nullable(wanted), nil
	case from.Name == "Decimal" && to.Name == "Decimal" && of.Precision > 0:
		scale, whole := max(from.Scale, to.Scale), max(from.Precision-from.Scale, to.Precision-to.Scale)
		if whole+scale <= server.MaxPrecision {
			return server.Nullable(fmt.Sprintf("Decimal(%d, %d)", whole+scale, scale)), nil
		}
	}
	return existing, nil
}

// Create implements [table.Target].
func (t *Target) Create(ctx context.Context, d *table.Definition) error {
	if !t.options.Creates {
		return fmt.Errorf("the database %s has no such table. Create it, name another in topic2TableMap, or set auto.create=true",
			t.client.Database())
	}

	var parts []string
	for _, c := range d.Columns {
		if slices.Contains(d.Key, c.Name) {
			c.Native = server.TypeFor(c.Type)
		}
		parts = append(parts, server.Quote(c.Name)+" "+c.Native)
	}
	return t.client.CreateTable(ctx, d.Name, parts, d.Key)
}

// Alter implements [table.Target].
func (t *Target) Alter(ctx context.Context, name string, a table.Alteration) error {
	verb := "MODIFY"
	if a.From == "" {
		verb = "ADD"
	}
	return t.client.Exec(ctx, fmt.Sprintf("ALTER TABLE %s %s COLUMN %s %s", t.client.Table(name), verb, server.Quote(a.Name), a.Native))
}

// Truncate implements [table.Target].
func (t *Target) Truncate(ctx context.Context, name string) error {
	return t.client.Truncate(ctx, name)
}

// Close implements [table.Target].
func (t *Target) Close(context.Context) error {
	t.client.Close()
	return nil
}
