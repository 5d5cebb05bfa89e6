package tierstore

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func open(t *testing.T, c Config) Store {
	t.Helper()
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func checkContract(t *testing.T, s Store) {
	t.Helper()
	ctx, b := t.Context(), make([]byte, 3)
	expect := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("%s returns %v, want %v", what, got, want)
		}
	}

	expect("creating", s.Create(ctx, "a", [][]byte{[]byte("ab"), nil, []byte("cde")}), nil)
	expect("creating again", s.Create(ctx, "a", [][]byte{[]byte("other")}), fs.ErrExist)
	expect("reading", s.ReadAt(ctx, "a", b, 1), nil)
	if string(b) != "bcd" {
		t.Errorf("read %q", b)
	}
	expect("reading over the end", s.ReadAt(ctx, "a", b, 3), ErrTooShort)
	expect("reading after the end", s.ReadAt(ctx, "a", b, 9), ErrTooShort)
	expect("reading nothing", s.ReadAt(ctx, "b", b, 0), fs.ErrNotExist)

	if sizes, err := s.List(ctx); err != nil || !maps.Equal(sizes, map[string]int64{"a": 5}) {
		t.Errorf("the listing is %v, %v", sizes, err)
	}
	expect("deleting", s.Delete(ctx, "a"), nil)
	expect("deleting again", s.Delete(ctx, "a"), nil)
	expect("reading what was deleted", s.ReadAt(ctx, "a", b, 0), fs.ErrNotExist)
}

// checkIsAway checks that a missing bucket or folder is not taken for an empty one.
func checkIsAway(t *testing.T, s Store) {
	t.Helper()
	_, listErr := s.List(t.Context())
	for _, err := range []error{
		listErr,
		s.Create(t.Context(), "a", [][]byte{{1}}),
		s.ReadAt(t.Context(), "a", make([]byte, 1), 0),
		s.Delete(t.Context(), "a"),
	} {
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a request returns %v", err)
		}
	}
}

func TestTheStoreOfTestsKeepsTheContract(t *testing.T) { checkContract(t, &memorystore.Store{}) }

func TestAFolderKeepsTheContract(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, tempPrefix+"1"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	checkContract(t, open(t, Config{URL: "file://" + dir}))
	checkIsAway(t, open(t, Config{URL: "file://" + dir + "/missing"}))

	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestMinIOKeepsTheContract(t *testing.T) {
	tier.In(t, tier.Chaos)
	testenv.Need(t, "minio")
	m := testenv.StartMinIO(t, "history")
	at := func(url, secretKey string) Store {
		return open(t, Config{URL: url, Endpoint: m.URL, AccessKey: m.AccessKey, SecretKey: secretKey})
	}
	for _, neighbour := range []string{"s3://history/one/below", "s3://history/one-more"} {
		if err := at(neighbour, m.SecretKey).Create(t.Context(), "x", [][]byte{{1}}); err != nil {
			t.Fatal(err)
		}
	}

	s := at("s3://history/one/", m.SecretKey)
	checkContract(t, s)
	checkIsAway(t, at("s3://missing/one", m.SecretKey))

	_, err := at("s3://history", "wrong-secret").List(t.Context())
	if err == nil || !strings.Contains(err.Error(), "the credentials") || strings.Contains(err.Error(), "wrong-secret") {
		t.Errorf("with a wrong key the error is %v", err)
	}
}
