package table

import (
	"bytes"
	"encoding/binary"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A shape in well-known binary (WKB) begins with a byte for its byte order, and four bytes for its type. PostGIS extends the type
// with flags. ISO adds 1000 to it for Z, 2000 for M, and 3000 for both.
const (
	wkbLittleEndian = 1

	wkbHasZ    = 0x80000000
	wkbHasM    = 0x40000000
	wkbHasSRID = 0x20000000 // four bytes with it follow the type

	wkbPoint      = 1
	wkbLineString = 2
	wkbPolygon    = 3
	wkbCollection = 7 // the types before it are collections of one of the first three

	maxShapeDepth = 64
)

// replacementOfShape is replacement for a Geometry.
func (l Limits) replacementOfShape(t *Type, v connectapi.Value) (*excess, []byte) {
	wkb, srid, err := t.Geometry(v)
	switch {
	case err != nil:
		return nil, nil
	case l.needsFinitePoint(t) && !hasFiniteCoordinates(v):
		return notFinite, nil
	case l.OnlyCoordinates && srid != 0:
		return anyReference, t.withWKB(v, wkb)
	case l.NoReferenceSystems:
		if extended := extendedWKB(wkb, srid); len(extended) > len(wkb) {
			return otherEncoding, t.withWKB(v, extended)
		}
	}

	const wgs84 = 4326
	losesReference := l.OnlyWGS84 && srid != 0 && srid != wgs84 && IsInDegrees(srid)
	if !l.OnlyPlainShapes || t.IsPoint && !losesReference {
		return nil, nil
	}

	r := shapeReader{rest: wkb}
	switch plain := r.appendShape(nil, 0); {
	case r.isUnusual:
		return unusualShape, nil
	case r.hasMoreAxes:
		return moreAxes, t.withWKB(v, plain)
	case losesReference:
		return lostReference, t.withWKB(v, plain)
	case !bytes.Equal(plain, wkb):
		return otherEncoding, t.withWKB(v, plain)
	}
	return nil, nil
}

// needsFinitePoint reports whether a type is a point whose coordinates are stored as numbers of JSON, rather than as well-known binary.
func (l Limits) needsFinitePoint(t *Type) bool {
	return t.IsPoint && l.OnlyFiniteNumbers && !l.NoReferenceSystems && !l.OnlyPlainShapes
}

func hasFiniteCoordinates(point connectapi.Value) bool {
	x, _ := point.Field("x") // a point has both
	y, _ := point.Field("y")
	return isFiniteFloat(x) && isFiniteFloat(y)
}

// extendedWKB returns well-known binary with a reference system in it, as PostGIS writes that. It returns its argument if that
// has one already or is malformed, or if srid is 0.
func extendedWKB(wkb []byte, srid int64) []byte {
	r := shapeReader{rest: wkb}
	flagged := r.header()
	if srid == 0 || r.isUnusual || flagged&wkbHasSRID != 0 {
		return wkb
	}

	var order binary.AppendByteOrder = binary.BigEndian
	if r.isLittleEndian {
		order = binary.LittleEndian
	}
	return append(order.AppendUint32(order.AppendUint32([]byte{wkb[0]}, flagged|wkbHasSRID), uint32(srid)), r.rest...)
}

// withWKB returns an encoded Geometry with other well-known binary.
func (t *Type) withWKB(v connectapi.Value, wkb []byte) (encoded []byte) {
	in := v.Reader()
	for _, f := range t.Fields {
		field := in.Value(f.Type.Schema)
		if f.Name == "wkb" {
			field = connectapi.NewValue(f.Type.Schema, wkb)
		}
		encoded, _ = connectapi.AppendNested(encoded, field) // each field has been read with the same schema
	}
	return encoded
}

// PlainWKB returns the extended well-known binary of PostGIS in the plain form, which has no reference system. It returns its
// argument if the shape has more than x and y, or is none that the plain form has.
func PlainWKB(wkb []byte) []byte {
	r := shapeReader{rest: wkb}
	if plain := r.appendShape(nil, 0); !r.isUnusual && !r.hasMoreAxes {
		return plain
	}
	return wkb
}

// shapeReader copies well-known binary of any form as plain, little-endian WKB.
type shapeReader struct {
	rest           []byte
	isLittleEndian bool // the present shape

	hasMoreAxes bool
	isUnusual   bool // the shape is malformed, empty or of another type. The copy means nothing
}

// take returns a number of up to eight bytes.
func (r *shapeReader) take(size int) (n uint64) {
	if len(r.rest) < size {
		r.isUnusual = true
		return 0
	}

	for i, b := range r.rest[:size] {
		if r.isLittleEndian {
			n |= uint64(b) << (8 * i)
		} else {
			n = n<<8 | uint64(b)
		}
	}
	r.rest = r.rest[size:]
	return n
}

// header reads the byte order of a shape, and returns its type with the flags.
func (r *shapeReader) header() uint32 {
	r.isLittleEndian = r.take(1) == wkbLittleEndian
	return uint32(r.take(4))
}

func (r *shapeReader) appendShape(dst []byte, depth int) []byte {
	flagged := r.header()
	if flagged&wkbHasSRID != 0 {
		r.take(4)
	}
	code := flagged &^ (wkbHasZ | wkbHasM | wkbHasSRID)
	kind, extraAxes := code%1000, int(code/1000+1)/2
	for _, flag := range []uint32{wkbHasZ, wkbHasM} {
		if flagged&flag != 0 {
			extraAxes++
		}
	}
	if kind < wkbPoint || kind > wkbCollection || extraAxes > 2 || depth > maxShapeDepth {
		r.isUnusual = true
		return dst
	}
	r.hasMoreAxes = r.hasMoreAxes || extraAxes > 0

	dst = binary.LittleEndian.AppendUint32(append(dst, wkbLittleEndian), kind)
	point := func(dst []byte) []byte { return r.appendPoint(dst, extraAxes) }
	line := func(dst []byte) []byte { return r.appendParts(dst, 1, point) }
	member := func(dst []byte) []byte { return r.appendShape(dst, depth+1) }
	switch kind {
	case wkbPoint:
		return point(dst)
	case wkbLineString:
		return line(dst)
	case wkbPolygon:
		return r.appendParts(dst, 1, line)
	case wkbCollection:
		return r.appendParts(dst, 0, member)
	}
	return r.appendParts(dst, 1, member)
}

// appendParts copies a count, and so many parts. A shape with fewer than least is unusual.
func (r *shapeReader) appendParts(dst []byte, least uint32, appendPart func([]byte) []byte) []byte {
	count := uint32(r.take(4))
	r.isUnusual = r.isUnusual || count < least

	dst = binary.LittleEndian.AppendUint32(dst, count)
	for ; count > 0 && !r.isUnusual; count-- {
		dst = appendPart(dst)
	}
	return dst
}

func (r *shapeReader) appendPoint(dst []byte, extraAxes int) []byte {
	x, y := r.take(8), r.take(8)
	for range extraAxes {
		r.take(8)
	}
	r.isUnusual = r.isUnusual || math.IsNaN(math.Float64frombits(x)) // that is an empty point
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, x), y)
}
