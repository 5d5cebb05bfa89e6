package keystore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestForgedJKSIsAnError(t *testing.T) {
	const zero, one, huge = "\x00\x00\x00\x00", "\x00\x00\x00\x01", "\xff\xff\xff\xff"
	const upToKey = jksMagic + one + one + one + "\x00\x01a" + zero + zero
	const emptyKey = "\x00\x00\x00\x12\x30\x10\x30\x0c\x06\x0a\x2b\x06\x01\x04\x01\x2a\x02\x11\x01\x01\x04\x00"

	for name, rest := range map[string]string{
		"huge key":         huge,
		"huge chain":       zero + huge,
		"huge certificate": zero + one + huge,
		"empty key":        emptyKey + zero + strings.Repeat(zero, 5),
	} {
		path := filepath.Join(t.TempDir(), "forged.jks")
		if err := os.WriteFile(path, []byte(upToKey+rest), 0o600); err != nil {
			t.Fatal(err)
		}

		_, err := Store{Path: path}.ReadCertificate()

		if !errors.Is(err, errDamagedStore) {
			t.Errorf("%s: got %v, want errDamagedStore", name, err)
		}
	}
}

func TestOnlySmallRegularFilesAreRead(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, syscall.Mkfifo("pipe", 0o600))
	must(t, os.WriteFile("large", make([]byte, maxStoreBytes+1), 0o600))

	for _, path := range []string{"pipe", "large", "missing", ".", "/dev/zero"} {
		if _, err := ReadFile(path); err == nil {
			t.Errorf("%s was read", path)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
