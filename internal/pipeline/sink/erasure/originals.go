package erasure

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// clearOriginals returns the texts in a row's _originals, and the names of those that are clear values of a column.
func (c ClearColumn) clearOriginals(object []byte) (texts originals.Texts, names []string) {
	if object == nil {
		return nil, nil
	}

	texts, _ = originals.Parse(object) // what somebody else has written there is no value of the source
	for _, name := range c.Originals {
		if text, exists := texts[name]; exists && (!c.HasHashes || !hashText.Match(text)) {
			names = append(names, name)
		}
	}
	return texts, names
}

// withClearOriginal selects the rows that have a clear value of a column in _originals.
func (t *Table) withClearOriginal(c ClearColumn) predicate {
	if c.Originals == nil {
		return func(*tablescan.Row) bool { return false }
	}

	at := t.useRole(replica.RoleOriginals)
	return func(row *tablescan.Row) bool {
		_, names := c.clearOriginals(row.Text(at))
		return names != nil
	}
}

// ReadMaskedOriginals returns the patches that replace the clear values of a column in _originals by their hashes. Without a
// secret, they remove those values. The caller must close them.
func (t *Table) ReadMaskedOriginals(ctx context.Context, c ClearColumn, secret []byte) (*Patches, error) {
	c.HasHashes = secret != nil // an earlier attempt may have hashed some
	at, mac := t.useRole(replica.RoleOriginals), hmac.New(sha256.New, secret)

	return t.readPatches(ctx, t.indexOf(replica.RoleOriginals), func(row *tablescan.Row) ([]byte, bool) {
		texts, names := c.clearOriginals(row.Text(at))
		for _, name := range names {
			if secret == nil {
				delete(texts, name)
			} else {
				texts[name] = streamspec.AppendHash(nil, mac, texts[name])
			}
		}

		if len(texts) == 0 {
			return nil, names != nil
		}
		return texts.AppendJSON(nil), names != nil
	})
}
