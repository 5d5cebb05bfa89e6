package rules

import (
	"fmt"
	"regexp"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/settingname"
)

// minSecretBytes is the shortest secret that [CheckSecret] allows. Whoever reads a target can try guesses against its hashes.
const minSecretBytes = 16

var reference = regexp.MustCompile(`^\$\{[\w.-]+:[^}]*\}$`)

// CheckSecret returns an error if the secret of hashed columns is easy to guess. A worker leaves a reference as it is if it lacks
// the provider, so the text of the reference would become the secret.
func CheckSecret(secret string) error {
	switch {
	case reference.MatchString(secret):
		return fmt.Errorf("%s refers to a provider that this worker does not have: add it to the worker's config.providers",
			settingname.Of(tablestream.SecretKey))
	case len(secret) < minSecretBytes:
		return fmt.Errorf("%s must have at least %d bytes, so that nobody can guess it: make one with openssl rand -hex 32",
			settingname.Of(tablestream.SecretKey), minSecretBytes)
	}
	return nil
}
