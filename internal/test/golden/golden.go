package golden

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// Compare fails the test if got is not the content of a file in testdata.
func Compare(t testing.TB, file string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", file)
	if *update {
		if err := os.MkdirAll("testdata", 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	switch {
	case bytes.Equal(got, want):
	case utf8.Valid(got) && utf8.Valid(want):
		t.Errorf("%s (-) differs from the result (+); -update rewrites it:\n%s", file, cmp.Diff(string(want), string(got)))
	default:
		t.Errorf("%s: got % x, want % x", file, got, want)
	}
}

// IsUpdating reports whether the test runs with -update.
func IsUpdating() bool { return *update }
