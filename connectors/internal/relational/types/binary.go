package types

import (
	"encoding/base64"
	"encoding/hex"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// BinaryMode is a value of binary.handling.mode.
type BinaryMode int

// These are the modes for binary columns.
const (
	BinaryBytes BinaryMode = iota
	BinaryBase64
	BinaryBase64URLSafe
	BinaryHex
)

// ParseBinaryMode returns the mode that Debezium calls word. An empty word means bytes.
func ParseBinaryMode(word string) (BinaryMode, error) {
	return parseMode[BinaryMode]("binary.handling.mode", word, "bytes", "base64", "base64-url-safe", "hex")
}

// Schema begins the schema of a binary column.
func (m BinaryMode) Schema() *connectapi.Builder {
	if m == BinaryBytes {
		return connectapi.NewSchema(connectapi.TypeBytes)
	}
	return connectapi.NewSchema(connectapi.TypeString)
}

// Append appends a binary value.
func (m BinaryMode) Append(dst, value []byte) []byte {
	if m == BinaryBytes {
		return connectapi.AppendBytes(dst, value)
	}

	dst, start := BeginBytes(dst)
	switch m {
	case BinaryBase64:
		dst = base64.StdEncoding.AppendEncode(dst, value)
	case BinaryBase64URLSafe:
		dst = base64.URLEncoding.AppendEncode(dst, value)
	default:
		dst = hex.AppendEncode(dst, value)
	}
	return EndBytes(dst, start)
}
