package types

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// ErrOutOfRange is wrapped by the error for a valid value that the chosen mode can't hold.
var ErrOutOfRange = errors.New("the value is out of range")

// Semantic begins the schema of one of Debezium's semantic types. name is what follows "io.debezium.".
func Semantic(t connectapi.Type, name string) *connectapi.Builder {
	return connectapi.NewSchema(t).Name("io.debezium." + name).Version(1)
}

// BeginBytes begins a string or bytes whose length is not known yet. Append the content, then call [EndBytes].
func BeginBytes(dst []byte) (extended []byte, start int) {
	return append(dst, 0), len(dst) + 1
}

// EndBytes writes the length in front of the content that begins at start.
func EndBytes(dst []byte, start int) []byte {
	var buffer [binary.MaxVarintLen64]byte
	length := connectapi.AppendInt(buffer[:0], int64(len(dst)-start))

	dst[start-1] = length[0]
	if len(length) == 1 {
		return dst
	}
	return slices.Insert(dst, start, length[1:]...)
}

// AppendZero appends the zero of a schema's type: 0, false, an empty value, or a struct of zeros and nulls.
func AppendZero(dst []byte, s *connectapi.Schema) []byte {
	switch {
	case s.Name() == connectapi.DecimalName:
		return connectapi.AppendBytes(dst, []byte{0})
	case s.Type() == connectapi.TypeFloat32:
		return connectapi.AppendFloat32(dst, 0)
	case s.Type() == connectapi.TypeFloat64:
		return connectapi.AppendFloat64(dst, 0)
	case s.Type() != connectapi.TypeStruct:
		return connectapi.AppendInt(dst, 0) // false and empty values have the same encoding
	}

	for _, field := range s.Fields() {
		if field.Schema.Optional() {
			dst = connectapi.AppendNull(dst)
		} else {
			dst = AppendZero(dst, field.Schema)
		}
	}
	return dst
}

// parseMode returns the index of word in words. An empty word means the first one.
func parseMode[Mode ~int](key, word string, words ...string) (Mode, error) {
	if word == "" {
		return 0, nil
	}

	index := slices.Index(words, strings.ToLower(word))
	if index < 0 {
		return 0, fmt.Errorf("%s is %q: use one of %s", key, word, strings.Join(words, ", "))
	}
	return Mode(index), nil
}
