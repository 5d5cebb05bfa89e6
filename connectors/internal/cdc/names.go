package cdc

import (
	"fmt"
	"strings"
	"unicode/utf16"
)

// The values of field.name.adjustment.mode and schema.name.adjustment.mode, other than none. Avro allows only ASCII
// letters, digits and _ in names, and no digit at the beginning.
const (
	adjustAvro        = "avro"         // other characters become _
	adjustAvroUnicode = "avro_unicode" // other characters, and _ itself, become escapes such as _u002d
)

// adjustName returns the name of a field as a mode wants it.
func adjustName(mode, name string) string {
	if mode != adjustAvro && mode != adjustAvroUnicode {
		return name
	}

	var adjusted strings.Builder
	for i, c := range utf16.Encode([]rune(name)) { // as Java counts characters
		isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		switch {
		case isLetter, isDigit && i > 0:
			adjusted.WriteByte(byte(c))
		case mode == adjustAvroUnicode:
			fmt.Fprintf(&adjusted, "_u%04x", c)
		case isDigit:
			adjusted.Write([]byte{'_', byte(c)})
		default:
			adjusted.WriteByte('_')
		}
	}
	return adjusted.String()
}

// adjustSchemaName adjusts each part of a name with dots.
func adjustSchemaName(mode, name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = adjustName(mode, part)
	}
	return strings.Join(parts, ".")
}

// fieldNames chooses the field names for the columns of one struct.
type fieldNames struct {
	mode    string
	columns map[string]string // by the name of the field
}

func (n fieldNames) add(column string) (string, error) {
	field := adjustName(n.mode, column)
	if other, isTaken := n.columns[field]; isTaken && other != column {
		return "", fmt.Errorf("the columns %q and %q would both be the field %s: "+
			"set field.name.adjustment.mode=avro_unicode, or exclude one of them", other, column, field)
	}

	n.columns[field] = column
	return field, nil
}

// maxTopicLength is Kafka's limit. Longer names are cut, as Debezium does.
const maxTopicLength = 249

func isForbiddenInTopics(r rune) bool {
	isLetter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	isDigit := r >= '0' && r <= '9'
	return !isLetter && !isDigit && !strings.ContainsRune("._-", r)
}

// TopicOf returns the topic for the events of a table.
func (s *Settings) TopicOf(id TableID) string {
	var topic []byte
	for _, c := range utf16.Encode([]rune(s.Prefix + s.Delimiter + id.Namespace + s.Delimiter + id.Name)) {
		isForbidden := isForbiddenInTopics(rune(c))
		switch {
		case s.escapesTopics && (isForbidden || c == '_'):
			topic = fmt.Appendf(topic, "_u%04x", c)
		case isForbidden:
			topic = append(topic, '_')
		default:
			topic = append(topic, byte(c))
		}
	}
	return string(topic[:min(len(topic), maxTopicLength)])
}
