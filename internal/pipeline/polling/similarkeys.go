package polling

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// A target's table may take different texts for the same key, if it has the full schema or a user has created it. When
// the key "ß" becomes "s", a delete of "ß" that follows the new row would remove that row there. So a comparison sends
// its deletes first, and defers the other changes. That is right for every collation.
//
// A read by the cursor finds no deletes, so it can't keep that order. Its rows have to be sent again after the next
// deletes. With the full schema all of them are, since the target may have any collation of the source. Other pipelines
// rarely have such a target, and repeats would fill their histories, so they only repeat the rows whose keys resemble a
// deleted one.

func (c *comparison) hasTextInKey() bool {
	return c.HasKey() && slices.ContainsFunc(c.feed.Definition.KeySchema().Fields(), isText)
}

// doubtEarlierRows has the rows sent again that the deletes may remove by mistake. That takes another comparison.
func (c *comparison) doubtEarlierRows(last progress) error {
	if !c.hasTextInKey() {
		return nil
	}
	if c.task.hasFullSchema() {
		if err := c.pass.DoubtSentAfter(last.Sequence); err != nil {
			return err
		}
	}
	return c.pass.DoubtSimilar(newFingerprinter(c.feed.Definition.KeySchema().Fields()))
}

func isText(f connectapi.Field) bool {
	return f.Schema.Type() == connectapi.TypeString && table.TypeOf(f.Schema).Kind != table.UUID
}

// newFingerprinter returns a function that hashes a stored key without the case, the accents and the trailing spaces of its texts.
func newFingerprinter(fields []connectapi.Field) func(stored []byte) uint64 {
	collator := collate.New(language.Und, collate.Loose)
	var buffer collate.Buffer
	var folded []byte

	return func(stored []byte) uint64 {
		key := tableread.DeleteOf(stored).Row
		in := connectapi.NewReader(key)
		folded = folded[:0]
		buffer.Reset()

		for _, f := range fields {
			var part []byte
			if start := in.Offset(); !isText(f) {
				in.Skip(f.Schema)
				part = key[start:in.Offset()]
			} else if !f.Schema.Optional() || in.Union() {
				part = collator.Key(&buffer, bytes.TrimRight(in.Bytes(), " "))
			}
			folded = connectapi.AppendBytes(folded, part)
		}
		return xxhash.Sum64(folded)
	}
}
