package keystore

import (
	"errors"
	"os"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func pemWithKey(t *testing.T, name string) string {
	certificate, err := os.ReadFile("testdata/certificate.pem")
	must(t, err)
	key, err := os.ReadFile("testdata/key-" + name + ".pem")
	must(t, err)
	return string(key) + string(certificate)
}

func TestEncryptedKeysAreReadWithTheirPassword(t *testing.T) {
	for _, name := range []string{"aes256", "aes128-sha1", "des3-sha512", "sha1-3des"} {
		for password, want := range map[string]error{"keypass": nil, "wrong": ErrKeyPassword, "": ErrKeyPassword} {
			_, err := Store{PEM: pemWithKey(t, name), KeyPassword: password}.ReadCertificate()

			if !errors.Is(err, want) {
				t.Errorf("%s with password %q: got %v, want %v", name, password, err, want)
			}
		}
	}
}

func TestUnknownEncryptionOfKeyIsNamed(t *testing.T) {
	for _, name := range []string{"scrypt", "traditional"} {
		_, err := Store{PEM: pemWithKey(t, name), KeyPassword: "keypass"}.ReadCertificate()

		if !errors.Is(err, errUnknownEncryption) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOnlyTheFirstKeyIsDecrypted(t *testing.T) {
	const damaged = "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"

	_, err := Store{PEM: pemWithKey(t, "aes256") + damaged, KeyPassword: "keypass"}.ReadCertificate()

	must(t, err)
}

func TestPEMIsReadHoweverItWasSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "store.pem", pemWithKey(t, "aes256")) {
		if _, err := (Store{Path: path, KeyPassword: "keypass"}).ReadCertificate(); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
}
