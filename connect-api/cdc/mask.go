package cdc

import (
	"bytes"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// The values of these keys are patterns of columns.
var (
	maskKey     = regexp.MustCompile(`^column\.mask\.with\.(\d{1,5})\.chars$`)
	hashKey     = regexp.MustCompile(`^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$`)
	truncateKey = regexp.MustCompile(`^column\.truncate\.to\.(\d{1,9})\.chars$`)
)

// hashes has the algorithms by their names in Java, without hyphens.
var hashes = map[string]func() hash.Hash{
	"MD5":        md5.New,
	"SHA":        sha1.New,
	"SHA1":       sha1.New,
	"SHA224":     sha256.New224,
	"SHA256":     sha256.New,
	"SHA384":     sha512.New384,
	"SHA512":     sha512.New,
	"SHA512/224": sha512.New512_224,
	"SHA512/256": sha512.New512_256,
	"SHA3224":    func() hash.Hash { return sha3.New224() },
	"SHA3256":    func() hash.Hash { return sha3.New256() },
	"SHA3384":    func() hash.Hash { return sha3.New384() },
	"SHA3512":    func() hash.Hash { return sha3.New512() },
}

// maskKind is a way to hide or shorten values. If several rules match a column, the first kind in this order wins,
// because it shows least.
type maskKind int

const (
	maskWithAsterisks maskKind = iota
	maskWithHash
	maskByTruncating
)

// Mask is one of the settings that hide or shorten values. A [Table] applies the masks of its columns itself.
type Mask struct {
	key     string // without the salt
	kind    maskKind
	columns Matcher
	length  int // of the asterisks, or of a truncated value

	newHash          func() hash.Hash
	salt             string
	hashesJavaObject bool // the first version hashes a string as Java serializes it
}

// maskFunc returns what is sent in place of a string or of bytes. Nil is null.
type maskFunc func(value []byte) []byte

func (s *Settings) readMaskRules() error {
	for _, key := range slices.Sorted(maps.Keys(s.Raw)) {
		var rule Mask
		keyWithoutSalt, _, _ := strings.Cut(key, ".with.salt.")

		if match := maskKey.FindStringSubmatch(key); match != nil {
			rule.length, _ = strconv.Atoi(match[1])
		} else if match := truncateKey.FindStringSubmatch(key); match != nil {
			rule.kind = maskByTruncating
			rule.length, _ = strconv.Atoi(match[1])
		} else if match := hashKey.FindStringSubmatch(key); match != nil {
			rule = Mask{kind: maskWithHash, hashesJavaObject: match[1] == "", salt: match[3]}
			if rule.newHash = hashes[strings.ToUpper(strings.ReplaceAll(match[2], "-", ""))]; rule.newHash == nil {
				return connectapi.ConfigError(keyWithoutSalt,
					fmt.Errorf("%s: the algorithm is not known; use SHA-256, for example", keyWithoutSalt))
			}
		} else {
			continue
		}

		rule.key = keyWithoutSalt
		rule.columns = s.NewMatcher(keyWithoutSalt, s.Raw[key])
		s.maskRules = append(s.maskRules, rule)
	}

	slices.SortStableFunc(s.maskRules, func(a, b Mask) int { return int(a.kind - b.kind) })
	return nil
}

// MaskOf returns the mask for a column, or nil if it has none.
func (s *Settings) MaskOf(table sourcedb.TableID, column string) *Mask {
	for i := range s.maskRules {
		if s.maskRules[i].columns(table.String() + "." + column) {
			return &s.maskRules[i]
		}
	}
	return nil
}

// Setting returns the key that the mask comes from, without its salt.
func (r *Mask) Setting() string {
	return r.key
}

// Apply returns what is sent in place of a text. It is for values that are no columns, such as the fields within a
// document that is sent as JSON. The result may share memory with text.
func (r *Mask) Apply(text []byte) []byte {
	switch r.kind {
	case maskWithHash:
		return r.hasher(0)(text)
	case maskByTruncating:
		return truncateText(text, r.length)
	default:
		return bytes.Repeat([]byte{'*'}, r.length)
	}
}

// ShowsLessThan reports whether a mask shows less of a value than another one, which may be nil.
func (r *Mask) ShowsLessThan(other *Mask) bool {
	if other == nil {
		return true
	}
	if r.kind == maskByTruncating && other.kind == maskByTruncating {
		return r.length < other.length
	}
	return r.kind < other.kind
}

// fits reports whether the mask can be applied to the values of a column.
func (r *Mask) fits(column *sourcedb.Column) bool {
	if r.kind != maskByTruncating {
		return column.IsText
	}
	schema := column.Schema
	return schema.Type() == connectapi.TypeString || schema.Type() == connectapi.TypeBytes && schema.Name() == ""
}

// keepsWhole reports whether the mask is a truncation that no value of a column is long enough for.
func (r *Mask) keepsWhole(column *sourcedb.Column) bool {
	return r.kind == maskByTruncating && r.fits(column) && column.Length >= 0 && column.Length <= r.length
}

// forColumn returns the mask for a column that it fits, and notes it in the column's schema. It returns nil if the values stay as
// they are.
func (r *Mask) forColumn(column *sourcedb.Column, schema *connectapi.Builder) maskFunc {
	if r.kind == maskByTruncating {
		return r.applyTruncation(column, schema)
	}

	schema.Parameter("masked", "true")
	if r.kind == maskWithHash {
		return r.hasher(column.Length)
	}
	asterisks := bytes.Repeat([]byte{'*'}, r.length)
	return func([]byte) []byte { return asterisks }
}

func (r *Mask) applyTruncation(column *sourcedb.Column, schema *connectapi.Builder) maskFunc {
	if r.keepsWhole(column) {
		return nil
	}

	schema.Parameter("truncateLength", strconv.Itoa(r.length))
	if column.Schema.Type() == connectapi.TypeString {
		return func(text []byte) []byte { return truncateText(text, r.length) }
	}
	return func(value []byte) []byte { return value[:min(len(value), r.length)] }
}

// truncateText keeps at most so many UTF-16 units, as Java counts, but never half of a character.
func truncateText(text []byte, units int) []byte {
	for i, r := range string(text) {
		if units -= utf16.RuneLen(r); units < 0 {
			return text[:i]
		}
	}
	return text
}

func (r *Mask) hasher(columnLength int) maskFunc {
	return func(text []byte) []byte {
		if text == nil {
			return nil
		}
		if r.hashesJavaObject {
			text = serializeJavaString(string(text))
		}

		h := r.newHash()
		h.Write([]byte(r.salt))
		h.Write(text)

		digest := hex.AppendEncode(nil, h.Sum(nil))
		if columnLength > 0 {
			return digest[:min(len(digest), columnLength)]
		}
		return digest
	}
}

// serializeJavaString returns what Java's ObjectOutputStream writes for a string: a header, a length, and each UTF-16
// unit in "modified UTF-8".
func serializeJavaString(text string) []byte {
	var body []byte
	for _, c := range utf16.Encode([]rune(text)) {
		switch {
		case c != 0 && c < 0x80:
			body = append(body, byte(c))
		case c < 0x800:
			body = append(body, 0xc0|byte(c>>6), 0x80|byte(c&0x3f))
		default:
			body = append(body, 0xe0|byte(c>>12), 0x80|byte(c>>6&0x3f), 0x80|byte(c&0x3f))
		}
	}

	const shortHeader, longHeader = "\xac\xed\x00\x05\x74", "\xac\xed\x00\x05\x7c"
	if len(body) > 0xffff {
		return append(binary.BigEndian.AppendUint64([]byte(longHeader), uint64(len(body))), body...)
	}
	return append(binary.BigEndian.AppendUint16([]byte(shortHeader), uint16(len(body))), body...)
}
