package streamformat

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// NeedsVectors reports whether a value is a record with data whose table has vectors. It is much faster than [Decode].
func NeedsVectors(value []byte) bool {
	rest, isKnown := cutMagic(value)
	in := connectapi.NewReader(rest)
	_, definition := in.Bytes(), in.Bytes()
	return isKnown && in.Err() == nil && in.Len() > 0 && bytes.Contains(definition, []byte(`"vectors":[`))
}

// HashText returns the hash of a text for the model with an ID.
func HashText(modelID, text string) tablestream.TextHash {
	sum := sha256.Sum256([]byte(modelID + "\x00" + text))
	return tablestream.TextHash(sum[:len(tablestream.TextHash{})])
}

// AppendVector appends the fields of a vector and its digest as a sink gets them. The vector consists of little-endian floats, and
// must not have -0, which some targets store as 0. It is empty if the model has refused the text.
func AppendVector(dst []byte, hash tablestream.TextHash, vector []byte) []byte {
	if len(vector) == 0 {
		dst = connectapi.AppendNull(dst)
	} else {
		dst = connectapi.AppendBlock(connectapi.AppendNotNull(dst), len(vector)/4)
		dst = connectapi.AppendEnd(append(dst, vector...))
	}
	return connectapi.AppendString(connectapi.AppendNotNull(dst), hex.EncodeToString(hash[:])+tablestream.VectorChecksum(vector))
}
