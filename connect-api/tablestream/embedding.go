package tablestream

import (
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A table with embeddings ends with two columns for each of them: the vector and its digest. A source calls no model. It leaves the
// vector null, and puts the text into the digest. Before a sink gets the row, the worker fills in the vector, and replaces the text by
// the hash of the text and a checksum of the vector. So a target has all that is needed to verify a vector without the model.

// DigestSuffix follows the name of a vector in the name of its digest column.
const DigestSuffix = "_digest"

// Vector describes an embedding of a table.
type Vector struct {
	Model      string `json:"model"` // its name in streamspec.ModelsKey
	ModelID    string `json:"model_id"`
	Dimensions int    `json:"dimensions"`
}

// VectorColumn returns the index of the column of one of Vectors. The next column is its digest.
func (d *Definition) VectorColumn(vector int) int {
	return len(d.Columns) - 2*(len(d.Vectors)-vector)
}

// VectorBytes returns by about how much a row grows when its vectors are filled in.
func (d *Definition) VectorBytes() (size int) {
	for _, v := range d.Vectors {
		size += 4 * v.Dimensions
	}
	return size
}

// TextHash identifies a text together with a model.
type TextHash [16]byte

// TextState says whether a row has a text for a vector.
type TextState byte

// The states. Only a whole and a shortened text get a vector.
const (
	TextEmpty       TextState = 0
	TextWhole       TextState = '='
	TextShortened   TextState = '<'
	TextFailed      TextState = '!' // the expression has failed
	TextUnavailable TextState = '?' // the source lacks a value that the expression needs
)

// VectorText is what a source sends in the place of a vector.
type VectorText struct {
	State TextState
	Hash  TextHash
	Text  string
}

// Exists reports whether the text needs a vector.
func (t VectorText) Exists() bool { return t.State == TextWhole || t.State == TextShortened }

// Append appends the fields of the vector and its digest as a source sends them.
func (t VectorText) Append(dst []byte) []byte {
	dst = connectapi.AppendNull(dst)
	if t.State == TextEmpty {
		return connectapi.AppendNull(dst)
	}

	digest := []byte{byte(t.State)}
	if t.Exists() {
		digest = append(hex.AppendEncode(digest, t.Hash[:]), t.Text...)
	}
	return connectapi.AppendBytes(connectapi.AppendNotNull(dst), digest)
}

var errNoVectorText = errors.New("a row lacks the text of one of its vectors")

// ReadVectorTexts reads a row that a source has sent. It returns the encoded fields before the vectors, and a text for each vector.
func (d *Definition) ReadVectorTexts(in *connectapi.Reader) (fields []byte, texts []VectorText, err error) {
	const textStart = 1 + 2*len(TextHash{})
	row := in.Rest()
	in.SkipFields(d.row, 0, d.VectorColumn(0))
	fields, texts = row[:len(row)-in.Len()], make([]VectorText, len(d.Vectors))

	for i := range texts {
		if hasVector := in.Union(); hasVector {
			return nil, nil, errNoVectorText
		}
		if hasDigest := in.Union(); !hasDigest {
			continue
		}

		t, digest := &texts[i], in.Bytes()
		if len(digest) > 0 {
			t.State = TextState(digest[0])
		}
		if !t.Exists() {
			continue
		}
		if len(digest) <= textStart {
			return nil, nil, errNoVectorText
		}
		if _, err := hex.Decode(t.Hash[:], digest[1:textStart]); err != nil {
			return nil, nil, errNoVectorText
		}
		t.Text = string(digest[textStart:])
	}
	return fields, texts, in.Err()
}

// VectorChecksum returns the end of a digest, which follows the hash of the text.
func VectorChecksum(vector []byte) string {
	return fmt.Sprintf("-%08x", crc32.ChecksumIEEE(vector))
}
