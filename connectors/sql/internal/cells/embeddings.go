package cells

import (
	"encoding/binary"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// appendVector appends an array of floats as the type VECTOR of MySQL and MariaDB stores it.
func appendVector(dst []byte, v connectapi.Value) ([]byte, error) {
	in, schema := v.Reader(), v.Schema()
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			f, err := in.Value(schema.Elem()).Float64()
			if err != nil {
				return nil, err
			}
			dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f)))
		}
	}
	return dst, in.Err()
}

func vectorDecoder(element *table.Type) Decoder {
	return func(dst, stored []byte) []byte {
		var texts [][]byte
		for ; len(stored) >= 4; stored = stored[4:] {
			f := math.Float32frombits(binary.LittleEndian.Uint32(stored))
			texts = append(texts, tablescan.AppendFloat(nil, element, float64(f)))
		}
		return tablescan.AppendList(dst, texts)
	}
}
