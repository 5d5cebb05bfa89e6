package values

import (
	"bytes"
	"encoding/binary"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// Well-known binary (WKB) begins with a byte for the byte order and four bytes for the type. In the extended form of
// PostGIS, a flag in the type says that four bytes with the spatial reference system (SRID) follow.
const (
	wkbLittleEndian = 1
	wkbPoint        = 1
	wkbHasSRID      = 0x20000000
	wkbHeaderSize   = 5

	emptyCollection = "010700000000000000"
)

func pointMapping() mapping {
	m := semantic(connectapi.TypeStruct, "data.geometry.Point", appendPoint)
	m.schema.Doc("Geometry (POINT)").
		Field("x", connectapi.Float64Schema).
		Field("y", connectapi.Float64Schema).
		Field("wkb", connectapi.OptionalBytesSchema).
		Field("srid", connectapi.OptionalInt32Schema)
	return m.withZero("(0,0)")
}

// appendPoint appends a text such as (1,2.5).
func appendPoint(dst, text []byte) ([]byte, error) {
	coordinates, _ := cutAround(text, '(', ')')
	xText, yText, _ := bytes.Cut(coordinates, []byte(","))
	x, xErr := parseFloat(xText, 64)
	y, yErr := parseFloat(yText, 64)
	if xErr != nil || yErr != nil {
		return nil, errMalformed
	}

	dst = connectapi.AppendFloat64(connectapi.AppendFloat64(dst, x), y)

	dst, start := types.BeginBytes(connectapi.AppendNotNull(dst))
	dst = binary.LittleEndian.AppendUint32(append(dst, wkbLittleEndian), wkbPoint)
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(x))
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(y))
	return connectapi.AppendNull(types.EndBytes(dst, start)), nil
}

// spatialMapping returns the mapping of a type of PostGIS. name is Geometry or Geography.
func spatialMapping(name string) mapping {
	m := semantic(connectapi.TypeStruct, "data.geometry."+name, appendSpatial)
	m.schema.Doc(name).
		Field("wkb", connectapi.BytesSchema).
		Field("srid", connectapi.OptionalInt32Schema)
	return m.withZero(emptyCollection)
}

// appendSpatial appends extended WKB that is given in hexadecimal digits.
func appendSpatial(dst, text []byte) ([]byte, error) {
	dst, err := appendHex(dst, text)
	if err != nil || len(text)/2 < wkbHeaderSize+4 {
		return nil, errMalformed
	}

	wkb := dst[len(dst)-len(text)/2:]
	readUint32 := binary.BigEndian.Uint32
	if wkb[0] == wkbLittleEndian {
		readUint32 = binary.LittleEndian.Uint32
	}

	if readUint32(wkb[1:])&wkbHasSRID == 0 {
		return connectapi.AppendNull(dst), nil
	}
	srid := int32(readUint32(wkb[wkbHeaderSize:]))
	return connectapi.AppendInt(connectapi.AppendNotNull(dst), int64(srid)), nil
}
