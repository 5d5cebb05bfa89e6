package clickhousetarget

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// ownPrefix begins the names of the sink's own tables and temporary columns.
const ownPrefix = "_penstock_"

// reservedColumns are those of the sink, and those that a MergeTree keeps for itself.
var reservedColumns = []string{server.VersionColumn, server.DeletedColumn, "_row_exists", "_block_number", "_block_offset"}

// Target implements [replica.Scanner] and [replica.Loader].
type Target struct {
	client *server.Client
	bodies sync.Pool             // of *[]byte
	years  atomic.Pointer[years] // nil before the first Inspect

	layouts      *replica.Layouts
	arrangements sync.Map // by the names of tables
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.Scanner
	replica.Auditor
	replica.Adopter
	replica.OwnColumnChecker
	replica.RowChecker
	replica.Remover
	replica.Purger
} = (*Target)(nil)

// New returns a target, which closes the client with itself.
func New(client *server.Client, layouts *replica.Layouts) *Target {
	return &Target{client: client, layouts: layouts, bodies: sync.Pool{New: func() any { return new([]byte) }}}
}

// Traits implements [replica.Target]. Each insert makes a part that the server has to merge, so changes wait for a second.
func (t *Target) Traits() replica.Traits {
	const maxNameBytes = 64 // a file is named after it, with three bytes for each that is no letter or digit
	return replica.Traits{
		MaxNameBytes:  maxNameBytes,
		FillsColumns:  true,
		ErasesColumns: true,
		Writers:       4,
		Linger:        time.Second,
		Layouts:       t.layouts,
		Stamping:      replica.StampsMarkedRows,
	}
}

// TableName implements [replica.Target].
func (*Target) TableName(source replica.Name) replica.Name {
	return replica.Name{Table: withoutOwnPrefix(source.Table)}
}

// ColumnName implements [replica.Target]. A dot would name a part of another column.
func (*Target) ColumnName(source string) string {
	if slices.Contains(reservedColumns, source) {
		return source + "_"
	}
	return withoutOwnPrefix(strings.ReplaceAll(source, ".", "_"))
}

func withoutOwnPrefix(name string) string {
	if strings.HasPrefix(name+"_", ownPrefix) {
		return "_" + name
	}
	return name
}

// ColumnType implements [replica.Target].
func (t *Target) ColumnType(c replica.Column) (native string, limits table.Limits) {
	native = server.TypeFor(c.Type)
	switch parsed := server.ParseType(native); {
	case c.Type.Kind.HasDate():
		limits = t.limitsOfDates(c)
	case server.IsStoredAsJSON(c.Type):
		limits.OnlyFiniteNumbers, limits.JSON.NoNull = true, c.Type.Elem != nil
	case parsed.Name == "Decimal" && c.Type.Precision == 0:
		limits.MaxWholeDigits = parsed.Precision - parsed.Scale
	}

	if !c.IsKey {
		native = server.Nullable(native)
	}
	return native, limits
}

// nameOf returns the name of the table that rows are written to.
func nameOf(of *replica.Table) string {
	if of.IsStaged {
		return stagingName(of.Name)
	}
	return of.Name.Table
}

func stagingName(name replica.Name) string {
	hash := sha256.Sum256([]byte(name.Table))
	return fmt.Sprintf("%snew_%x", ownPrefix, hash[:8])
}

func namesOf(columns []replica.Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

func keyOf(of *replica.Table) (names []string) {
	for _, i := range of.Key {
		names = append(names, of.Columns[i].Name)
	}
	return names
}

// Write implements [replica.Target].
func (t *Target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if s.Table.IsPrepared && len(batches) > 0 {
		var err error
		if batches, err = t.withPreparedTypes(ctx, s.Table, batches); err != nil {
			return err
		}
	}

	return t.step(ctx, s, func(version uint64) error {
		if !s.AwaitsRanges && !s.Table.IsStaged { // the writers of a load would not know of the copy
			if err := t.arrange(ctx, s.Table, s.Table.Arrangement); err != nil {
				return err
			}
		}
		if len(batches) == 0 {
			return nil
		}
		return t.writeBatches(ctx, s.Table, batches, version)
	})
}

func (t *Target) writeBatches(ctx context.Context, into *replica.Table, batches []*replica.Batch, version uint64) error {
	present, err := t.arrangementOf(ctx, into)
	if err != nil {
		return err
	}
	for _, b := range batches {
		in := newInsert(into, b)
		in.MayRepeatKeys = present.sortingKey != nil
		if err := t.insert(ctx, into, in, b, version); err != nil {
			return err
		}
	}
	return t.retire(ctx, into, present.sortingKey, version)
}

func (t *Target) insert(ctx context.Context, into *replica.Table, in server.Insert, b *replica.Batch, version uint64) (err error) {
	keepsValues := b.Op == replica.Patch
	if b.Op == replica.Delete {
		if keepsValues, err = t.hasTTL(ctx, into); err != nil {
			return err
		}
	}
	if keepsValues {
		in.Kept = slices.DeleteFunc(namesOf(into.Columns), func(name string) bool { return slices.Contains(in.Columns, name) })
	}

	body := t.takeBody()
	if in.Data, err = appendRows(appendHeader((*body)[:0], in.Columns, in.Types), b, rowEnd(version, b.Op)); err != nil {
		return table.Reject(err)
	}
	return t.send(ctx, in, body)
}

// newInsert returns an insert with the columns of a batch, and without data.
func newInsert(into *replica.Table, b *replica.Batch) server.Insert {
	in := server.Insert{Table: nameOf(into), Format: "RowBinaryWithNamesAndTypes", Key: keyOf(into), Deleted: server.DeletedColumn}
	for _, c := range b.Columns {
		in.Columns, in.Types = append(in.Columns, c.Name), append(in.Types, c.Native)
	}
	in.Columns, in.Types = append(in.Columns, server.VersionColumn, server.DeletedColumn), append(in.Types, "UInt64", "UInt8")
	return in
}

// rowEnd returns the values of the sink's own columns.
func rowEnd(version uint64, op replica.Op) []byte {
	end := append(binary.LittleEndian.AppendUint64(nil, version), 0)
	if op == replica.Delete {
		end[len(end)-1] = 1
	}
	return end
}

func (t *Target) takeBody() *[]byte {
	body, _ := t.bodies.Get().(*[]byte) // the pool has nothing else
	return body
}

// send runs an insert whose data has grown from a body of the pool, and puts that back.
func (t *Target) send(ctx context.Context, in server.Insert, body *[]byte) error {
	err := t.client.Insert(ctx, in)
	if err == nil { // otherwise the transport may still read the data
		*body = in.Data
		t.bodies.Put(body)
	}
	return err
}

// Sweep implements [replica.Target].
func (t *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	mark, loaded := s.Table.ColumnWith(replica.RoleDeleted).Name, s.Table.ColumnWith(replica.RoleGeneration).Name
	defaults, err := defaultsFor(s)
	if err != nil {
		return err
	}

	changed, values := []string{mark}, "true"
	for c := range s.Fills() {
		changed, values = append(changed, c.Name), values+","+strings.TrimPrefix(defaults[c.ID], " DEFAULT")
	}
	others := slices.DeleteFunc(namesOf(s.Table.Columns), func(name string) bool { return slices.Contains(changed, name) })

	return t.step(ctx, s, func(version uint64) error {
		return t.client.InsertSelected(ctx, nameOf(s.Table), fmt.Sprintf(
			"INSERT INTO %s (%s, %s, %s) SELECT %[2]s, %[5]s, %d %s AND NOT ifNull(%s, false) AND ifNull(%s != %d, true)",
			t.client.Table(nameOf(s.Table)), server.List(others), server.List(changed), server.VersionColumn, values, version,
			t.fromRowsOf(s.Table), server.Quote(mark), server.Quote(loaded), generation))
	})
}

// fromRowsOf returns the clauses FROM and WHERE for the current rows of a table.
func (t *Target) fromRowsOf(of *replica.Table) string {
	return fmt.Sprintf("FROM %s FINAL WHERE %s = 0", t.client.Table(nameOf(of)), server.DeletedColumn)
}

// Truncate implements [replica.Target].
func (t *Target) Truncate(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(uint64) error { return t.client.Truncate(ctx, nameOf(s.Table)) })
}

// Close implements [replica.Target].
func (t *Target) Close(context.Context) error {
	t.client.Close()
	return nil
}
