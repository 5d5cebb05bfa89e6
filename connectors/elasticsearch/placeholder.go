package elasticsearch

import (
	"bytes"
	"encoding/base64"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// placeholder is what Debezium and the MySQL source send by default for a large value that the database has not logged.
const placeholder = "__debezium_unavailable_value"

// placeholderForms are how it stands in a document, as a text and as bytes.
var placeholderForms = [][]byte{
	[]byte(`"` + placeholder + `"`),
	[]byte(`"` + base64.StdEncoding.EncodeToString([]byte(placeholder)) + `"`),
}

// checkPlaceholder warns if the current document has the placeholder, which replaces the real value in its index.
func (t *task) checkPlaceholder(index string) {
	for _, form := range placeholderForms {
		if bytes.Contains(t.transcoder.document, form) {
			served := servedNameOf(index)
			t.warnings.set("placeholder in "+served, fmt.Sprintf("%sindex %s has %s in the place of values that the source has left "+
				"out. Have the database log whole rows (MySQL: binlog_row_image=FULL in all sessions), and run %s",
				connectapi.LastingPrefix, served, placeholder, t.set.snapshotReloadCommand()))
		}
	}
}
