package sink

import (
	"context"
	"encoding/hex"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func (t *target) Find(ctx context.Context, described *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesPerQuery = 10_000
	column, found := described.ColumnWith(replica.RoleHash).Name, map[string][]int64{}

	for hashes := range slices.Chunk(slices.Collect(maps.Keys(wanted)), hashesPerQuery) {
		filter := bson.M{column: bson.M{"$in": hashes}}
		if deleted := described.ColumnWith(replica.RoleDeleted); deleted != nil {
			filter[deleted.Name] = bson.M{"$ne": true}
		}

		query := server.Query{Collection: t.collectionOf(described), Filter: filter, Options: options.Find().SetProjection(bson.M{column: 1})}
		err := query.Each(ctx, func(document bson.Raw) error {
			hash, _ := document.Lookup(column).StringValueOK()
			if number, isNumber := document.Lookup("_id").AsInt64OK(); isNumber && len(found[hash]) < wanted[hash] {
				found[hash] = append(found[hash], number)
			}
			return nil
		})
		if err != nil {
			return nil, t.classify(err)
		}
	}
	return found, nil
}

// CheckColumns finds nothing, since a collection has no definition.
func (t *target) CheckColumns(context.Context, *replica.Table, []replica.Column) error { return nil }

// keptDetails are those of BSON, in which the numbers of JSON become integers, doubles or Decimal128.
const keptDetails = table.KeepsShortScale | table.KeepsNegativeZero | table.KeepsSRID |
	table.KeepsJSONOrder | table.KeepsJSONRepeats | table.KeepsJSONDigits | table.KeepsJSONFractions

// NoteDetails implements [replica.Scanner].
func (t *target) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		columns[i].Type = c.Type.WithDetails(keptDetails)
	}
	return nil
}

func (t *target) Scan(
	ctx context.Context, described *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	var texts tablescan.Row
	query := server.Query{Collection: t.collectionOf(described), Filter: filterFor(described, columns, f), Options: options.Find()}
	return t.classify(query.Each(ctx, func(document bson.Raw) error {
		texts.Reset()
		for _, c := range columns {
			switch v := document.Lookup(c.Name); {
			case v.IsZero(), v.Type == bson.TypeNull && c.Type.Kind != table.JSON:
				texts.AddNull()
			case v.Type == bson.TypeDateTime && c.Type.Kind.HasDate():
				nanos, _ := document.Lookup(nanosPrefix + c.Name).Int32OK()
				texts.Add(tablescan.AppendTime(texts.Buffer(), c.Type, v.Time().UTC().Add(time.Duration(nanos))))
			default:
				texts.Add(appendCanonical(texts.Buffer(), c.Type, v))
			}
		}
		return emit(&texts)
	}))
}

// filterFor returns the filter for the documents that a scan has to read. The ids are those of rowEncoder.appendID.
func filterFor(described *replica.Table, columns []replica.Column, f *tablescan.Filter) bson.M {
	const maxBytes = 8 << 20 // half of what a request may have

	ids, size := bson.A{}, 0
	for _, key := range described.KeysFor(columns, f) {
		var parts bson.D
		for n, text := range key {
			part := bson.E{Key: "k" + strconv.Itoa(n+1), Value: text}
			if described.Columns[described.Key[n]].Type.Kind.IsInteger() {
				part.Value, _ = strconv.ParseInt(text, 10, 64) // it is a canonical text
			}
			parts, size = append(parts, part), size+len(text)
		}

		if len(parts) == 1 {
			ids = append(ids, parts[0].Value)
		} else {
			ids = append(ids, parts)
		}
	}

	if len(ids) == 0 || size > maxBytes {
		return bson.M{}
	}
	return bson.M{"_id": bson.M{"$in": ids}}
}

// appendCanonical appends the canonical text of a value. One of another type than the sink writes gets a text that differs.
func appendCanonical(dst []byte, t *table.Type, v bson.RawValue) []byte {
	switch isComposite := v.Type == bson.TypeArray || v.Type == bson.TypeEmbeddedDocument; {
	case t.Kind == table.JSON && v.Type == bson.TypeBinary:
		_, text := v.Binary()
		return tablescan.AppendText(dst, t, text)
	case t.Kind == table.JSON:
		return tablescan.AppendText(dst, t, appendPlainJSON(nil, v))
	case v.Type == bson.TypeString:
		return tablescan.AppendText(dst, t, []byte(v.StringValue()))
	case v.Type == bson.TypeBinary:
		_, data := v.Binary()
		return hex.AppendEncode(dst, data)
	case v.Type == bson.TypeDouble:
		return tablescan.AppendFloat(dst, t, v.Double())
	case v.Type == bson.TypeDateTime:
		return tablescan.AppendTime(dst, t, v.Time().UTC())
	case isComposite && (t.Elem != nil || t.Kind == table.Struct):
		return appendCanonicalParts(dst, t, v)
	}
	return tablescan.AppendText(dst, t, appendPlainJSON(nil, v))
}

func appendCanonicalParts(dst []byte, t *table.Type, v bson.RawValue) []byte {
	var list [][]byte
	entries := map[string][]byte{}
	elements, _ := bson.Raw(v.Value).Elements() // the server has checked them
	for _, element := range elements {
		partType := t.Elem
		if i := slices.IndexFunc(t.Fields, func(f table.Field) bool { return f.Name == element.Key() }); i >= 0 {
			partType = t.Fields[i].Type
		}

		var text []byte
		if part := element.Value(); part.Type != bson.TypeNull && partType != nil {
			text = appendCanonical([]byte{}, partType, part)
		}
		list, entries[element.Key()] = append(list, text), text
	}

	if v.Type == bson.TypeArray {
		return tablescan.AppendList(dst, list)
	}
	return tablescan.AppendEntries(dst, entries)
}

// appendPlainJSON is the reverse of appendJSON.
func appendPlainJSON(dst []byte, v bson.RawValue) []byte {
	switch v.Type {
	case bson.TypeString:
		return jsonvalue.AppendString(dst, v.StringValue())
	case bson.TypeInt32, bson.TypeInt64:
		return strconv.AppendInt(dst, v.AsInt64(), 10)
	case bson.TypeDouble:
		return strconv.AppendFloat(dst, v.Double(), 'e', -1, 64)
	case bson.TypeDecimal128:
		_, exponent, err := v.Decimal128().BigInt()
		if n, isNumber := new(big.Rat).SetString(v.Decimal128().String()); isNumber && err == nil {
			return append(dst, n.FloatString(max(-exponent, 0))...)
		}
	case bson.TypeArray, bson.TypeEmbeddedDocument:
		brackets := "{}"
		if v.Type == bson.TypeArray {
			brackets = "[]"
		}

		dst = append(dst, brackets[0])
		elements, _ := bson.Raw(v.Value).Elements()
		for i, element := range elements {
			if i > 0 {
				dst = append(dst, ',')
			}
			if v.Type != bson.TypeArray {
				dst = append(jsonvalue.AppendString(dst, element.Key()), ':')
			}
			dst = appendPlainJSON(dst, element.Value())
		}
		return append(dst, brackets[1])
	}
	return append(dst, v.String()...)
}

// HasRows implements [replica.RowChecker].
func (t *target) HasRows(ctx context.Context, described *replica.Table, count int64) (bool, error) {
	found, err := t.collectionOf(described).CountDocuments(ctx, bson.M{}, options.Count().SetLimit(count))
	return found >= count, t.classify(err)
}
