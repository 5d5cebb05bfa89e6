package jsonvalue

import connectapi "github.com/penstockio/penstock/connect-api"

// MaxValues is the limit of package connectapi, which holds for JSON, too.
const MaxValues = connectapi.MaxValues

// ErrTooManyValues is the error for more than [MaxValues].
var ErrTooManyValues = connectapi.ErrTooManyValues

// CountValues returns how many values a JSON text has at all depths. An empty object or array counts twice. It takes no
// memory, so it can be called before the text is decoded.
func CountValues(text []byte) int {
	count := 1
	for p := (Parser{src: text}); p.pos < len(text); {
		switch text[p.pos] {
		case '"':
			p.skipString()
			continue
		case ',', '[', '{':
			count++
		}
		p.pos++
	}
	return count
}

// CheckValues returns [ErrTooManyValues] if a JSON text has too many. It does not look at a short text.
func CheckValues(text []byte) error {
	if len(text) > MaxValues && CountValues(text) > MaxValues {
		return ErrTooManyValues
	}
	return nil
}
