package sink

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/inflight"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// nanosPrefix precedes the name of a column in that of the field which has what its time has below a millisecond.
const nanosPrefix = "_nanos_"

// target is a [replica.Scanner] and a [replica.Loader] that keeps each table in a collection of one database.
type target struct {
	*connection
	settled sync.Map // has the names of the tables for which no earlier write is running, see fence.go
	leases  leases
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.Indexer
	replica.Scanner
	replica.Adopter
	replica.OwnColumnChecker
	replica.RowChecker
	replica.Remover
} = (*target)(nil)

func (t *target) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes:  150,
		FillsColumns:  true,
		ErasesColumns: true,
		Writers:       4,
		BatchBytes:    4 << 20,
		Stamping:      replica.StampsMarkedRows,
	}
}

func (t *target) TableName(source replica.Name) replica.Name {
	name := strings.NewReplacer("$", "_", "\x00", "_").Replace(source.Table)
	if strings.HasPrefix(name, "system.") || strings.HasPrefix(name, ".") || strings.HasPrefix(name+"_", server.OwnPrefix) {
		name = "_" + name
	}
	return replica.Name{Table: name}
}

func (t *target) ColumnName(source string) string {
	name := strings.NewReplacer(".", "_", "$", "_", "\x00", "_").Replace(source)
	if name == "" || name == "_id" || strings.HasPrefix(name+"_", nanosPrefix) {
		return "_" + name
	}
	return name
}

// ColumnType returns the same type for exact numbers, which MongoDB compares by their values. In an _id only some are numbers.
func (t *target) ColumnType(c replica.Column) (native string, limits table.Limits) {
	limits.OnlyFiniteDates, limits.JSON.NoLoneSurrogates = true, !c.IsKey
	limits.JSON.NoNull = !c.IsKey && c.Type.Elem != nil
	switch kind := c.Type.Kind; {
	case c.IsKey && !isIDAsItIs(c.Type):
		return c.Type.Kind.String() + " as text", limits
	case kind.IsInteger(), kind == table.Decimal:
		return "number", limits
	}
	return c.Type.String(), limits
}

// isIDAsItIs reports whether an _id has the values of a type in their usual form. It has others as canonical text, which is exact.
func isIDAsItIs(t *table.Type) bool {
	return t.Kind.IsInteger() && !t.IsUnsigned || t.Kind == table.String || t.Kind == table.Bytes || t.Kind == table.Bool
}

func (t *target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) (err error) {
	defer t.end(s, &err)
	stored, p, err := t.begin(ctx, s)
	if err != nil {
		return err
	}

	for _, b := range batches {
		if err := t.writeBatch(ctx, p, s.Table, b); err != nil {
			return err
		}
	}
	if len(batches) > 0 {
		if err := t.checkIdentity(ctx, s.Table, &stored); err != nil {
			return err
		}
	}
	return t.storeState(ctx, s, stored)
}

// OpenRanges implements [replica.Loader].
func (t *target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	checkLoad := func(ctx context.Context) (noDeadline time.Time, _ error) {
		stored, err := t.readState(ctx, l.Table.Name)
		if err == nil && !l.IsCurrent(replica.State{Revision: stored.Revision, Data: []byte(stored.State)}) {
			err = replica.ErrLoadEnded
		}
		return noDeadline, err
	}
	return replica.RangeWriterFunc(func(ctx context.Context, b *replica.Batch) error {
		comment := t.commentOf(ofRanges+l.Server, l.Table.Name)
		return t.writeBatch(ctx, &permit{comment: comment, check: checkLoad}, l.Table, b)
	}), nil
}

// EndRanges implements [replica.Indexer]. It makes sure that all ranges are in one collection, and that none comes after the
// replay.
func (t *target) EndRanges(ctx context.Context, s *replica.Step, _ bool) error {
	if err := t.awaitWrites(ctx, ofRanges+s.Server, s.Table.Name); err != nil {
		return err
	}
	stored, err := t.checkRevision(ctx, s.Table.Name, s)
	if err != nil {
		return err
	}
	if err := t.checkIdentity(ctx, s.Table, &stored); err != nil {
		return err
	}
	return t.storeState(ctx, s, stored)
}

func (t *target) writeBatch(ctx context.Context, p *permit, described *replica.Table, b *replica.Batch) error {
	const requestRows, requests = 2000, 3
	group, sending := errgroup.WithContext(ctx)
	group.SetLimit(requests)
	for rows := range slices.Chunk(b.Rows, requestRows) {
		group.Go(func() error {
			if err := sending.Err(); err != nil { // a failure stops further requests, but those on their way finish
				return err
			}
			ctx, cancel := inflight.WithGrace(ctx)
			defer cancel()
			return t.writeRows(ctx, p, described, b, rows)
		})
	}
	return group.Wait()
}

func (t *target) writeRows(ctx context.Context, p *permit, described *replica.Table, b *replica.Batch, rows [][]byte) error {
	e, documents := newRowEncoder(described, b), make([]bson.Raw, len(rows))
	for i, row := range rows {
		var err error
		if documents[i], err = e.encode(row); err != nil {
			return table.Reject(err)
		}
	}

	collection := t.collectionOf(described)
	if b.Op == replica.Append {
		if _, err := p.renew(ctx); err != nil {
			return err
		}
		_, err := collection.InsertMany(ctx, documents, options.InsertMany().SetOrdered(true).SetComment(p.comment))
		if !server.HasCode(err, server.DuplicateKey) { // otherwise an earlier attempt may have written some
			return errorOfRows(err)
		}
	}

	models := make([]mongo.WriteModel, len(documents))
	for i, document := range documents {
		switch id := document.Lookup("_id"); b.Op {
		case replica.Delete:
			models[i] = mongo.NewDeleteOneModel().SetFilter(byID(id))
		case replica.Patch:
			models[i] = update(id, bson.M{"$set": document, "$unset": e.missingIn(document)}).SetUpsert(true)
		default:
			models[i] = replacement(byID(id), document)
		}
	}
	variables, err := p.renew(ctx)
	if err != nil {
		return err
	}
	settings := options.BulkWrite().SetOrdered(false).SetComment(p.comment)
	if variables != nil { // unlike the other requests, this one can't take nil
		settings.SetLet(variables)
	}
	_, err = collection.BulkWrite(ctx, models, settings)
	return errorOfRows(err)
}

func errorOfRows(err error) error {
	if refusals := refusalsIn(err); refusals != nil {
		return table.Reject(refusalError(refusals[0].WriteError))
	}
	return server.Classify(err)
}

// rowEncoder makes the documents for the rows of a batch. A null has no field.
type rowEncoder struct {
	columns []replica.Column
	key     []int // indexes of columns
	values  []connectapi.Value
	size    int // of the last document
}

func newRowEncoder(described *replica.Table, b *replica.Batch) *rowEncoder {
	e := &rowEncoder{columns: b.Columns, values: make([]connectapi.Value, len(b.Columns))}
	for _, i := range described.Key {
		isThatColumn := func(c replica.Column) bool { return c.ID == described.Columns[i].ID }
		e.key = append(e.key, slices.IndexFunc(b.Columns, isThatColumn))
	}
	return e
}

func (e *rowEncoder) encode(row []byte) (_ bson.Raw, err error) {
	in := connectapi.NewReader(row)
	for i, c := range e.columns {
		e.values[i] = in.Value(c.Type.Schema)
	}
	if in.Err() != nil {
		return nil, in.Err()
	}

	start, document := bsoncore.AppendDocumentStart(make([]byte, 0, min(e.size+16, 4<<10)))
	if document, err = e.appendID(document); err != nil {
		return nil, err
	}
	for i, c := range e.columns {
		if document, err = appendColumn(document, c, e.values[i]); err != nil {
			return nil, err
		}
	}

	if e.size = len(document); e.size >= maxDocumentBytes {
		return nil, fmt.Errorf("a row has %d bytes as a document, and MongoDB allows 16 MiB. Exclude its large column", e.size)
	}
	return endDocument(document, start), nil
}

// appendID appends the key. Several columns become k1, k2 and so on, so that renaming one leaves the _id as it is.
func (e *rowEncoder) appendID(dst []byte) (_ []byte, err error) {
	appendPart := func(dst []byte, name string, i int) ([]byte, error) {
		t := e.columns[i].Type
		if isIDAsItIs(t) {
			return encoder{isExact: true}.appendElement(dst, name, t, e.values[i])
		}
		return bsoncore.AppendStringElement(dst, name, string(tablescan.AppendValue(nil, t, e.values[i]))), nil
	}
	if len(e.key) == 1 {
		return appendPart(dst, "_id", e.key[0])
	}

	start, dst := bsoncore.AppendDocumentElementStart(dst, "_id")
	for n, i := range e.key {
		if dst, err = appendPart(dst, "k"+strconv.Itoa(n+1), i); err != nil {
			return dst, err
		}
	}
	return endDocument(dst, start), nil
}

func appendColumn(dst []byte, c replica.Column, v connectapi.Value) ([]byte, error) {
	switch {
	case v.IsNull():
		return dst, nil
	case !c.Type.Kind.HasDate():
		return encoder{isExact: true}.appendElement(dst, c.Name, c.Type, v)
	}

	at, err := c.Type.Time(v)
	dst = bsoncore.AppendDateTimeElement(dst, c.Name, at.UnixMilli())
	if nanos := at.Nanosecond() % int(time.Millisecond); nanos != 0 {
		dst = bsoncore.AppendInt32Element(dst, nanosPrefix+c.Name, int32(nanos))
	}
	return dst, err
}

// missingIn returns the fields of the batch's columns that a document does not have.
func (e *rowEncoder) missingIn(document bson.Raw) bson.M {
	missing := bson.M{}
	for _, c := range e.columns {
		for _, name := range []string{c.Name, nanosPrefix + c.Name} {
			if document.Lookup(name).IsZero() && (name == c.Name || c.Type.Kind.HasDate()) {
				missing[name] = true
			}
		}
	}
	return missing
}
