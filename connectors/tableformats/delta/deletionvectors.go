package delta

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path"
	"path/filepath"
	"strings"
	"uuid"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/internal/filestore"
)

const (
	inFile, inline = "u", "i" // where a vector is stored

	vectorMagic  = 1681511377
	vectorPrefix = "deletion_vector_"
	uuidChars    = 20 // in Z85
)

// vector describes a deletion vector.
type vector struct {
	Storage     string `json:"storageType"`
	Location    string `json:"pathOrInlineDv"`
	Offset      int    `json:"offset,omitempty"`
	Size        int    `json:"sizeInBytes"`
	Cardinality uint64 `json:"cardinality"`
}

// path returns the file of a vector in the table's folder, or "". The vector may be nil.
func (v *vector) path() string {
	if v == nil || v.Storage != inFile || len(v.Location) < uuidChars {
		return ""
	}
	folder := v.Location[:len(v.Location)-uuidChars]
	id := decodeZ85(v.Location[len(folder):])
	if len(id) != len(uuid.UUID{}) || folder != "" && !filepath.IsLocal(folder) {
		return ""
	}
	return path.Join(folder, vectorPrefix+uuid.UUID(id).String()+".bin")
}

var errDamagedVector = errors.New("it is damaged. Restore an earlier version, or drop the table")

func (v *vector) read(ctx context.Context, folder filestore.Store) (*roaring.Bitmap, error) {
	if v.Storage == inline {
		return decodeVector(decodeZ85(v.Location))
	}
	if v.path() == "" {
		return nil, unsupported("a deletion vector outside its folder")
	}

	contents, err := folder.Read(ctx, v.path())
	if err != nil {
		return nil, err
	}
	if v.Offset < 0 || v.Size < 0 || v.Offset > len(contents) || v.Size > len(contents)-v.Offset-8 {
		return nil, errDamagedVector
	}
	encoded, checksum := contents[v.Offset+4:][:v.Size], contents[v.Offset+4+v.Size:]
	if crc32.ChecksumIEEE(encoded) != binary.BigEndian.Uint32(checksum) {
		return nil, errDamagedVector
	}
	return decodeVector(encoded)
}

// vectorHeader begins a bitmap of 64 bits that has one bitmap of 32 bits, whose upper bits are 0.
var vectorHeader = append(binary.LittleEndian.AppendUint32(nil, vectorMagic), 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)

func decodeVector(encoded []byte) (*roaring.Bitmap, error) {
	positions := roaring.New()
	rest, isUsual := bytes.CutPrefix(encoded, vectorHeader)
	if !isUsual || positions.UnmarshalBinary(rest) != nil {
		return nil, errDamagedVector
	}
	return positions, nil
}

// vectorFile has the vectors of one commit.
type vectorFile struct {
	location string
	contents []byte
}

func newVectorFile() *vectorFile {
	const formatVersion = 1
	id := uuid.New()
	return &vectorFile{encodeZ85(id[:]), []byte{formatVersion}}
}

func (f *vectorFile) add(positions *roaring.Bitmap) *vector {
	encoded := bytes.NewBuffer(bytes.Clone(vectorHeader))
	_, _ = positions.WriteTo(encoded) // a buffer takes all

	v := &vector{inFile, f.location, len(f.contents), encoded.Len(), positions.GetCardinality()}
	f.contents = append(binary.BigEndian.AppendUint32(f.contents, uint32(v.Size)), encoded.Bytes()...)
	f.contents = binary.BigEndian.AppendUint32(f.contents, crc32.ChecksumIEEE(encoded.Bytes()))
	return v
}

func (f *vectorFile) isEmpty() bool { return len(f.contents) == 1 }

func (f *vectorFile) path() string { return (&vector{Storage: inFile, Location: f.location}).path() }

// Z85 has five of these digits for four bytes.
const z85Digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"

func encodeZ85(data []byte) string {
	var text []byte
	for ; len(data) >= 4; data = data[4:] {
		for n, unit := binary.BigEndian.Uint32(data), uint32(85*85*85*85); unit > 0; unit /= 85 {
			text = append(text, z85Digits[n/unit%85])
		}
	}
	return string(text)
}

func decodeZ85(text string) (data []byte) {
	for ; len(text) >= 5; text = text[5:] {
		var n uint32
		for i := range 5 {
			n = n*85 + uint32(strings.IndexByte(z85Digits, text[i]))
		}
		data = binary.BigEndian.AppendUint32(data, n)
	}
	return data
}
