package document

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"

	"github.com/twpayne/go-geom"
	"github.com/twpayne/go-geom/encoding/geojson"
	"github.com/twpayne/go-geom/encoding/wkb"

	"github.com/penstockio/penstock/connect-api/table"
)

// Geometries are written as the values of geo_point and geo_shape fields.
//
// Well-known binary (WKB) has the longitude in x. That is so in PostGIS and MariaDB, and also in what MySQL stores and logs,
// although its functions take the latitude first for SRID 4326.
//
// The fields only take degrees. A geometry in a projected reference system, or with coordinates beyond the globe, would be found at
// a wrong place. So it has no such value, and the caller decides what to write instead.

// The types of fields.
const (
	GeoPointType = "geo_point"
	GeoShapeType = "geo_shape"
)

// AppendGeometry appends a geometry as the value of a field of one of the two types. It reports false if the field can't index it.
func AppendGeometry(dst []byte, fieldType string, shape []byte, srid int64) (_ []byte, isIndexed bool) {
	if !table.IsInDegrees(srid) {
		return dst, false
	}
	shape = table.PlainWKB(shape)
	if fieldType == GeoPointType {
		return appendPoint(dst, shape)
	}

	g, err := wkb.Unmarshal(shape)
	if err != nil || !isOnGlobe(g) {
		return dst, false
	}
	text, err := geojson.Marshal(g)
	if err != nil || !bytes.Equal(ReadGeometry(text), shape) { // the _source must have the shape exactly
		return dst, false
	}
	return append(dst, text...), true
}

// pointHeader begins a point in plain, little-endian WKB.
const pointHeader = "\x01\x01\x00\x00\x00"

func appendPoint(dst, shape []byte) (_ []byte, isIndexed bool) {
	coordinates, isPoint := bytes.CutPrefix(shape, []byte(pointHeader))
	if !isPoint || len(coordinates) != 16 {
		return dst, false
	}

	lon := math.Float64frombits(binary.LittleEndian.Uint64(coordinates))
	lat := math.Float64frombits(binary.LittleEndian.Uint64(coordinates[8:]))
	if !isPlace(lon, lat) {
		return dst, false
	}
	dst = table.AppendFloat(append(dst, `{"lat":`...), lat, 64)
	return append(table.AppendFloat(append(dst, `,"lon":`...), lon, 64), '}'), true
}

func isPlace(lon, lat float64) bool { return math.Abs(lon) <= 180 && math.Abs(lat) <= 90 }

func isOnGlobe(g geom.T) bool {
	if g.Empty() || g.Layout() != geom.XY {
		return false
	}
	bounds := g.Bounds()
	return isPlace(bounds.Min(0), bounds.Min(1)) && isPlace(bounds.Max(0), bounds.Max(1))
}

// GeometryText returns a geometry as a string that no server takes for a place. Plain hexadecimal digits could pass for a geohash.
func GeometryText(shape []byte, srid int64) string { return fmt.Sprintf("SRID=%d;%x", srid, shape) }

// ReadGeometry returns the plain WKB of a value from [AppendGeometry], or nil.
func ReadGeometry(value []byte) []byte {
	var point struct{ Lat, Lon *float64 }
	if json.Unmarshal(value, &point) == nil && point.Lat != nil && point.Lon != nil {
		shape := binary.LittleEndian.AppendUint64([]byte(pointHeader), math.Float64bits(*point.Lon))
		return binary.LittleEndian.AppendUint64(shape, math.Float64bits(*point.Lat))
	}

	var g geom.T
	if geojson.Unmarshal(value, &g) != nil || g == nil {
		return nil
	}
	shape, _ := wkb.Marshal(g, wkb.NDR) // it is nil after an error
	return shape
}
