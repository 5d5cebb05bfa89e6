package sink

import (
	"bytes"
	"regexp"
)

const jsonString = `"(?:[^"\\]|\\.)*"`

// legacyForms matches a regular expression and a number that is not finite, as version 1 of Extended JSON has them. It also matches
// strings, so that nothing within those is found.
var legacyForms = regexp.MustCompile(
	`\{"\$regex": ?(` + jsonString + `), ?"\$options": ?(` + jsonString + `)\}|` + jsonString + `|(NaN|-?Infinity)`)

// withoutLegacyForms rewrites what Debezium's events have, but the driver does not read.
func withoutLegacyForms(text []byte) []byte {
	if !bytes.Contains(text, []byte("NaN")) && !bytes.Contains(text, []byte("Infinity")) && !bytes.Contains(text, []byte("$regex")) {
		return text
	}

	return legacyForms.ReplaceAllFunc(text, func(found []byte) []byte {
		template := `{"$$numberDouble":"$3"}`
		switch found[0] {
		case '"':
			return found
		case '{':
			template = `{"$$regularExpression":{"pattern":$1,"options":$2}}`
		}
		return legacyForms.ReplaceAll(found, []byte(template))
	})
}
