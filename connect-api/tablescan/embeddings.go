package tablescan

import (
	"bytes"
	"encoding/hex"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A source has the text of an embedding, and a target its vector. Both sides reduce them to the same two texts: null for the vector,
// and the hash of the text for its digest. A target does so only if the vector has the checksum that its digest names.

// hashVectorTexts returns an encoded row of a source with only the hashes in its digests.
func hashVectorTexts(d *tablestream.Definition, row []byte) ([]byte, error) {
	in := connectapi.NewReader(row)
	fields, texts, err := d.ReadVectorTexts(&in)

	hashed := bytes.Clone(fields)
	for _, t := range texts {
		if hashed = connectapi.AppendNull(hashed); t.Exists() {
			hashed = connectapi.AppendString(connectapi.AppendNotNull(hashed), hex.EncodeToString(t.Hash[:]))
		} else {
			hashed = connectapi.AppendNull(hashed)
		}
	}
	return hashed, err
}

// CheckVectors changes a row of a target so that it equals that of the source if its vectors are those of the source's texts.
func (r *Row) CheckVectors(d *tablestream.Definition) {
	if len(d.Vectors) == 0 {
		return
	}

	var checked [][]byte
	for i := range d.Vectors {
		vector, digest := r.Text(d.VectorColumn(i)), r.Text(d.VectorColumn(i)+1)
		hash, isIntact := bytes.CutSuffix(digest, []byte(tablestream.VectorChecksum(parseFloats(vector))))

		var problem []byte
		if !isIntact && (vector != nil || digest != nil) {
			problem = []byte("a vector that does not match its digest")
		}
		checked = append(checked, problem, bytes.Clone(hash))
	}

	r.Truncate(d.VectorColumn(0))
	for _, text := range checked {
		if text == nil {
			r.AddNull()
		} else {
			r.Add(append(r.Buffer(), text...))
		}
	}
}

// parseFloats returns the numbers in the canonical text of a list, as little-endian floats.
func parseFloats(list []byte) (floats []byte) {
	isPunctuation := func(r rune) bool { return r == '[' || r == ']' || r == ',' || r == '"' }
	for number := range bytes.FieldsFuncSeq(list, isPunctuation) {
		f, _ := strconv.ParseFloat(string(number), 32) // anything else changes the checksum
		floats = connectapi.AppendFloat32(floats, float32(f))
	}
	return floats
}
