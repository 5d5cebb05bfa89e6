package registry

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"uuid"

	"github.com/penstockio/penstock/runtime/schemas"
)

// schemaHash identifies a schema by all that belongs to it. It is also the schema's GUID, unless another registry has
// given it one. Records have GUIDs in their headers, so the way to compute it must never change.
type schemaHash uuid.UUID

func hashOf(s schemas.Schema) schemaHash {
	var buffer [1024]byte
	content := append(append(buffer[:0], s.Type...), ' ')
	content = strconv.AppendInt(content, int64(len(s.Text)), 10)
	content = append(append(content, '\n'), s.Text...)
	for _, r := range s.References {
		content = fmt.Appendf(content, "\n%q %q %d", r.Name, r.Subject, r.Version)
	}
	if len(s.Metadata)+len(s.RuleSet) > 0 {
		content = fmt.Appendf(content, "\n%q %q", s.Metadata, s.RuleSet)
	}

	sum := sha256.Sum256(content)
	sum[6] = sum[6]&0x0f | 0x80 // version 8 of UUIDs: the creator defines the contents
	sum[8] = sum[8]&0x3f | 0x80 // the usual variant
	return schemaHash(sum[:16])
}

func (h schemaHash) guid() string { return uuid.UUID(h).String() }
