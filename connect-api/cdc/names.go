package cdc

import (
	"fmt"
	"strings"
	"unicode/utf16"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// fieldNames chooses the field names for the columns of one struct.
type fieldNames struct {
	mode    string
	columns map[string]string // by the name of the field
}

func (n fieldNames) add(column string) (string, error) {
	field := avroname.Adjust(n.mode, column)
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
func (s *Settings) TopicOf(id sourcedb.TableID) string {
	parts := []string{s.Prefix, id.Namespace, id.Name}
	if s.omitsNamespace {
		parts = []string{s.Prefix, id.Name}
	}

	var topic []byte
	for _, c := range utf16.Encode([]rune(strings.Join(parts, s.Delimiter))) {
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
