package statemachine

import (
	"fmt"

	"github.com/penstockio/penstock/broker/internal/index"
)

// The fields of a record that only sets and deletes keys. They are applied in their order.
const (
	fieldKey     = 1
	fieldValue   = 2 // of the key before it
	fieldDeleted = 3
)

// AppendSet appends the fields that give a key a value; see [Keys.ApplyChanges].
func AppendSet(b, key, value []byte) []byte {
	return AppendBytes(AppendBytes(b, fieldKey, key), fieldValue, value)
}

// AppendDelete appends the field that deletes a key; see [Keys.ApplyChanges].
func AppendDelete(b, key []byte) []byte { return AppendBytes(b, fieldDeleted, key) }

// ApplyChanges applies a record that consists of the format version and of fields from AppendSet and AppendDelete.
func (k Keys) ApplyChanges(payload []byte, b *index.Batch) error {
	var key []byte
	return DecodeRecord(payload, k.FormatVersion, func(field Field) error {
		if field.Number == fieldKey || field.Number == fieldDeleted {
			key = field.Bytes
		}
		switch {
		case len(key) < 2 || !k.owns(key):
			return fmt.Errorf("a record of prefix %q has a key that is not its own", byte(k.Prefixes[0]))
		case field.Number == fieldValue:
			return b.Set(key, field.Bytes)
		case field.Number == fieldDeleted:
			return b.Delete(key)
		}
		return nil
	})
}
