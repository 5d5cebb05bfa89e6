package rules

import (
	"fmt"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/settingname"
)

// outputWithMask returns the output for a column of a source table, with the mask that the rules give it, if any.
func outputWithMask(t *Table, column int, hidden hiding) output {
	o := output{Column: t.Columns[column].Column, source: column}
	o.from, o.NeedsOriginals = table.TypeOf(o.Schema.Schema), o.NeedsOriginals && hidden == shown

	if hidden != shown {
		o.Inputs = nil
	}

	switch hidden {
	case nulled:
		o.constant, o.Schema.Schema, o.IsBackfilled = null, o.Schema.AsOptional(), false
		o.isNulled = true
	case hashed:
		o.isHashed, o.isText, o.Schema.Schema = true, true, connectapi.OptionalStringSchema
	}
	return o
}

// noteHash makes the table's epoch depend on the secret if an output is hashed. Otherwise a target would mix hashes under the old
// and the new secret, instead of being loaded again.
func (p *Result) noteHash(projection *Projection, o output) {
	if o.isHashed {
		p.identity = append(p.identity, textForm(o.from), projection.mac.Sum(nil))
		p.secretID = Digest("secret", projection.mac.Sum(nil))
	}
}

// IsMasked reports whether a replicated column has a mask.
func (p *Projection) IsMasked(column int) bool {
	return column < len(p.outputs) && (p.outputs[column].isHashed || p.outputs[column].isNulled)
}

// appendHashMask appends the masked form of the value in p.text.
func (p *Projection) appendHashMask(dst []byte) []byte {
	p.text = streamspec.AppendHash(p.text[:0], p.mac, p.text)
	return connectapi.AppendBytes(dst, p.text)
}

// minSecretBytes is the shortest secret that [CheckSecret] allows. Whoever reads a target can try guesses against its hashes.
const minSecretBytes = 16

var reference = regexp.MustCompile(`^\$\{[\w.-]+:[^}]*\}$`)

// CheckSecret returns an error if the secret of hashed columns is easy to guess. A worker leaves a reference as it is if it lacks
// the provider, so the text of the reference would become the secret.
func CheckSecret(secret string) error {
	switch {
	case reference.MatchString(secret):
		return fmt.Errorf("%s refers to a provider that this worker does not have: add it to the worker's config.providers",
			settingname.Of(streamspec.SecretKey))
	case len(secret) < minSecretBytes:
		return fmt.Errorf("%s must have at least %d bytes, so that nobody can guess it: make one with openssl rand -hex 32",
			settingname.Of(streamspec.SecretKey), minSecretBytes)
	}
	return nil
}
