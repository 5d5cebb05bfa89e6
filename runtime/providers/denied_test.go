package providers

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
)

func TestDenialHoldsForEveryPathOfAFile(t *testing.T) {
	dir := t.TempDir() // laid out like a volume of Kubernetes
	if err := errors.Join(
		os.Mkdir(dir+"/..2026", 0o700), os.Symlink(".", dir+"/self"),
		os.WriteFile(dir+"/..2026/bank", nil, 0o600), os.WriteFile(dir+"/..2026/shop", nil, 0o600),
		os.Symlink("..2026", dir+"/..data"), os.Symlink("..data/bank", dir+"/bank"), os.Symlink("..data/shop", dir+"/shop"),
	); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)

	for _, c := range []struct {
		rule       access.Rule
		deniesShop bool
	}{
		{access.Rule{Name: "file:" + dir + "/bank"}, false},
		{access.Rule{Name: "file:" + dir + "/ba", IsPrefix: true}, false},
		{access.Rule{Name: "dir:" + dir}, true},
		{access.Rule{Name: "dir:" + dir, IsPrefix: true}, true},
	} {
		for _, path := range []string{dir + "/bank", dir + "/..data/bank", dir + "/..2026/bank", "bank", strings.Repeat("self/", 60) + "bank"} {
			if !isDeniedFile(path, c.rule) {
				t.Errorf("%v does not deny %s", c.rule, path)
			}
		}
		if got := isDeniedFile(dir+"/shop", c.rule); got != c.deniesShop {
			t.Errorf("%v denies the other file: %v", c.rule, got)
		}
	}
}
