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
