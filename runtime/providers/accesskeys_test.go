package providers

import (
	"strings"
	"testing"
)

func TestAccessKeyOpensOnlyForItsUserWithItsKeyring(t *testing.T) {
	ring := newKeyring(t)

	sealed := ring.SealAccessKey("shop", "open-sesame")

	if secret, err := ring.OpenAccessKey("shop", sealed); secret != "open-sesame" || strings.Contains(sealed, secret) {
		t.Errorf("%s opens as %q, %v", sealed, secret, err)
	}
	if _, err := ring.OpenAccessKey("admin", sealed); err == nil {
		t.Error("the key was opened for another user")
	}
	if _, err := newKeyring(t).OpenAccessKey("shop", sealed); err == nil {
		t.Error("the key was opened with another keyring")
	}
}
