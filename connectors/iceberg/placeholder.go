package iceberg

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// placeholders are the values that stand for one which the source has left out.
type placeholders [][]byte

// placeholdersOf returns a placeholder, and the texts that it becomes in a column of bytes: by binary.handling.mode, or in JSON
// without a schema.
func placeholdersOf(text string) placeholders {
	if text == "" {
		return nil
	}

	plain := []byte(text)
	forms := placeholders{plain, hex.AppendEncode(nil, plain), base64.StdEncoding.AppendEncode(nil, plain)}
	if urlSafe := base64.URLEncoding.AppendEncode(nil, plain); !forms.has(urlSafe) {
		forms = append(forms, urlSafe)
	}
	return forms
}

func (p placeholders) has(value []byte) bool {
	return slices.ContainsFunc(p, func(form []byte) bool { return bytes.Equal(value, form) })
}

// areIn reports whether a column of a row has a placeholder.
func (p placeholders) areIn(row rows.Row) bool {
	for len(p) > 0 && len(row) > 0 {
		var value []byte
		if value, row = row.Next(); len(value) >= len(p[0]) && p.has(value) {
			return true
		}
	}
	return false
}

// fillIn returns a row with the values of an older one in place of its placeholders.
func (p placeholders) fillIn(row, older rows.Row) (filled rows.Row) {
	for len(row) > 0 {
		var value, olderValue []byte
		value, row = row.Next()
		if olderValue, older = older.Next(); p.has(value) {
			value = olderValue
		}
		filled = filled.Append(value)
	}
	return filled
}
