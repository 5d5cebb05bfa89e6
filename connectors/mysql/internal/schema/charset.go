package schema

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
)

const (
	binaryCharset = "binary"

	// inheritedCharset is the value of CHARACTER SET DEFAULT.
	inheritedCharset = "default"
)

// charsetWidths contains the most bytes that a character takes in each character set.
var charsetWidths = map[string]int{
	"armscii8": 1, "ascii": 1, "binary": 1, "cp1250": 1, "cp1251": 1, "cp1256": 1, "cp1257": 1, "cp850": 1,
	"cp852": 1, "cp866": 1, "dec8": 1, "geostd8": 1, "greek": 1, "hebrew": 1, "hp8": 1, "keybcs2": 1, "koi8r": 1,
	"koi8u": 1, "latin1": 1, "latin2": 1, "latin5": 1, "latin7": 1, "macce": 1, "macroman": 1, "swe7": 1, "tis620": 1,
	"big5": 2, "cp932": 2, "euckr": 2, "gb2312": 2, "gbk": 2, "sjis": 2, "ucs2": 2,
	"eucjpms": 3, "ujis": 3, "utf8mb3": 3,
	"gb18030": 4, "utf16": 4, "utf16le": 4, "utf32": 4, "utf8mb4": 4,
}

func charsetWidth(name string) int {
	return max(charsetWidths[name], 1)
}

func normalizeCharset(name string) string {
	if name = strings.ToLower(name); name == "utf8" {
		return "utf8mb3"
	}

	return name
}

// charsetOfCollation returns the character set that a collation belongs to. It is empty for collations that fit
// several, such as MariaDB's uca1400_ai_ci.
func charsetOfCollation(collation string) string {
	prefix, _, _ := strings.Cut(collation, "_")
	if name := normalizeCharset(prefix); charsetWidths[name] > 0 {
		return name
	}

	return ""
}

// decodeHex is like decodeText for bytes in hexadecimal.
func decodeHex(digits, name string) (string, bool) {
	data, err := hex.DecodeString(digits)
	if err != nil {
		return "", false
	}

	return decodeText(data, name)
}

// decodeText converts text to UTF-8, and reports whether that was possible.
func decodeText(data []byte, name string) (string, bool) {
	if name == binaryCharset {
		return string(data), utf8.Valid(data)
	}

	decoder, err := charset.Lookup(name)
	if err != nil {
		return "", false
	}

	text, isValid := decoder.Append(nil, data)

	return string(text), isValid
}

// isStoredAsUTF8 reports whether a text has the same bytes in a character set as in UTF-8.
func isStoredAsUTF8(text, name string) bool {
	decoded, ok := decodeText([]byte(text), name)
	return ok && decoded == text
}
