package values

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

func appendText(dst, text []byte) ([]byte, error) {
	text, err := repairUTF8(text)
	return connectapi.AppendBytes(dst, text), err
}

// repairUTF8 returns a text as valid UTF-8, and an error if it had to be changed for that.
func repairUTF8(text []byte) ([]byte, error) {
	if utf8.Valid(text) {
		return text, nil
	}
	return bytes.ToValidUTF8(text, []byte("\uFFFD")), errInvalidUTF8
}

func enumMapping(labels []string) mapping {
	isLabel := make(map[string]bool, len(labels))
	for _, label := range labels {
		isLabel[label] = true
	}

	m := semantic(connectapi.TypeString, "data.Enum", func(dst, text []byte) ([]byte, error) {
		dst, err := appendText(dst, text)
		if !isLabel[string(text)] {
			return dst, errors.Join(ErrUnknownLabel, err)
		}
		return dst, err
	})
	if allowed := strings.Join(labels, ","); len(allowed) <= maxSchemaText {
		m.schema.Parameter("allowed", validText(allowed))
	}
	return m
}

// cutQuoted returns the content of the double quotes at the start of a text, and what follows them. A backslash escapes
// the next byte. It allocates only if there is one.
func cutQuoted(text []byte) (content, rest []byte, ok bool) {
	if len(text) == 0 || text[0] != '"' {
		return nil, nil, false
	}

	hasEscapes := false
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			hasEscapes = true
			i++
		case text[i] == '"' && hasEscapes:
			return unescape(text[1:i]), text[i+1:], true
		case text[i] == '"':
			return text[1:i], text[i+1:], true
		}
	}
	return nil, nil, false
}

func unescape(text []byte) []byte {
	content := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		content = append(content, text[i])
	}
	return content
}

// cutAround returns a text without its first and last byte, if they are the given ones.
func cutAround(text []byte, first, last byte) (inner []byte, ok bool) {
	if len(text) < 2 || text[0] != first || text[len(text)-1] != last {
		return nil, false
	}
	return text[1 : len(text)-1], true
}

// appendBytea appends a text such as \xdead.
func (o *Options) appendBytea(dst, text []byte) ([]byte, error) {
	digits, ok := bytes.CutPrefix(text, []byte(`\x`))
	if !ok {
		return nil, errMalformed
	}
	if o.binary == types.BinaryBytes {
		return appendHex(dst, digits)
	}

	// The bytes are decoded to the end of dst, and then replaced by their string.
	start := len(dst)
	dst, err := hex.AppendDecode(dst, digits)
	if err != nil {
		return nil, errMalformed
	}
	end := len(dst)
	dst = o.binary.Append(dst, dst[start:end])
	return append(dst[:start], dst[end:]...), nil
}

// appendHex appends the bytes that hexadecimal digits mean.
func appendHex(dst, digits []byte) ([]byte, error) {
	dst, err := hex.AppendDecode(connectapi.AppendInt(dst, int64(len(digits)/2)), digits)
	if err != nil {
		return nil, errMalformed
	}
	return dst, nil
}

var errEmptyBit = errors.New("an empty bit string can't be sent as a boolean")

func appendBit(dst, text []byte) ([]byte, error) {
	switch string(text) {
	case "0", "1":
		return connectapi.AppendBool(dst, text[0] == '1'), nil
	case "":
		return nil, errEmptyBit
	default:
		return nil, errMalformed
	}
}

// appendBits appends a bit string as a little-endian number without the zero bytes at its end.
func appendBits(dst, text []byte) ([]byte, error) {
	text = bytes.TrimLeft(text, "0")
	dst = connectapi.AppendInt(dst, int64(len(text)+7)/8)

	for end := len(text); end > 0; end -= 8 {
		var octet byte
		for _, char := range text[max(end-8, 0):end] {
			if char != '0' && char != '1' {
				return nil, errMalformed
			}
			octet = octet<<1 | char&1
		}
		dst = append(dst, octet)
	}
	return dst, nil
}
