package jsonvalue

import "fmt"

// MaxValues limits the members and elements into which a record is taken apart. Each of them takes 50 to 400 bytes of
// memory, and may have only two in the record. So JSON of one megabyte is always within the limit.
const MaxValues = 500_000

// ErrTooManyValues is the error for more than [MaxValues].
var ErrTooManyValues = fmt.Errorf("it has more than %d members and elements; split it into several records", MaxValues)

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
