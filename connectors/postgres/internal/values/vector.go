package values

import (
	"bytes"
	"errors"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var errLargeVector = errors.New("the sparse vector has more than 32767 dimensions, which its schema can't hold")

// vectorMapping returns the mapping of pgvector's texts such as [1,2.5].
func vectorMapping(name string, element *connectapi.Schema, encodeElement encoder) mapping {
	encode := func(dst, text []byte) ([]byte, error) {
		list, ok := cutAround(text, '[', ']')
		if !ok {
			return nil, errMalformed
		}
		return appendList(dst, list, encodeElement)
	}
	return mapping{schema: connectapi.NewArray(element).Name("io.debezium.data." + name).Version(1), encode: encode}
}

func sparseVectorMapping() mapping {
	m := semantic(connectapi.TypeStruct, "data.SparseDoubleVector", appendSparseVector)
	m.schema.Doc("Sparse double vector").
		Field("dimensions", connectapi.Int16Schema).
		Field("vector", connectapi.NewMap(connectapi.Int16Schema, connectapi.Float64Schema).MustBuild())
	return m
}

// appendSparseVector appends a text such as {1:1.5,3:2}/5.
func appendSparseVector(dst, text []byte) ([]byte, error) {
	entries, dimensionsText, _ := bytes.Cut(text, []byte("/"))
	list, hasBraces := cutAround(entries, '{', '}')
	dimensions, isNumber := parseInteger(dimensionsText)

	switch {
	case !hasBraces || !isNumber || dimensions < 0:
		return nil, errMalformed
	case dimensions > math.MaxInt16:
		return nil, errLargeVector
	default:
		return appendList(connectapi.AppendInt(dst, dimensions), list, appendSparseEntry)
	}
}

func appendSparseEntry(dst, text []byte) ([]byte, error) {
	indexText, value, _ := bytes.Cut(text, []byte(":"))
	index, ok := parseInteger(indexText)
	if !ok || index < 0 || index > math.MaxInt16 {
		return nil, errMalformed
	}
	return appendFloat64(connectapi.AppendInt(dst, index), value)
}

// appendList appends items that are separated by commas as an array or a map.
func appendList(dst, list []byte, encodeItem encoder) (_ []byte, err error) {
	dst, items := beginBlock(dst)
	for ; len(list) > 0; items.count++ {
		var item []byte
		item, list, _ = bytes.Cut(list, []byte(","))
		if dst, err = encodeItem(dst, item); err != nil {
			return nil, err
		}
	}
	return items.end(dst), nil
}
