package tables

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

//tier:slowrace Compiling this module a second time takes minutes.

func TestAMissingSQLCatalogIsOnlyCreatedOnRequest(t *testing.T) {
	folder := t.TempDir()
	file := filepath.Join(folder, "catalog.db")
	o := Options{Kind: SQL, Name: "lake", Properties: map[string]string{"warehouse": folder}, CreatesNothing: true}
	use := func(do func(*Catalog) error) error {
		c, err := Open(t.Context(), o)
		if err != nil {
			return err
		}
		return errors.Join(do(c), c.Close())
	}
	load := func(c *Catalog) error {
		_, err := c.Load(t.Context(), "shop.orders", "main")
		return err
	}

	// Without a file, and with a database that has no tables.
	err := use(load)
	if _, statErr := os.Stat(file); !errors.Is(err, ErrNoSuchTable) || statErr == nil {
		t.Fatalf("loading a table has returned %v, or has created the file", err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	err = use(load)
	if content, _ := os.ReadFile(file); !errors.Is(err, ErrNoSuchTable) || len(content) > 0 {
		t.Fatalf("loading a table has returned %v, and has written %d bytes", err, len(content))
	}

	// A catalog that exists is read.
	o.CreatesNothing = false
	if err := use(func(c *Catalog) error { return c.catalog.CreateNamespace(t.Context(), []string{"shop"}, nil) }); err != nil {
		t.Fatal(err)
	}
	o.CreatesNothing = true
	err = use(func(c *Catalog) error {
		_, err := c.catalog.LoadNamespaceProperties(t.Context(), []string{"shop"})
		return err
	})
	if err != nil {
		t.Errorf("the namespace of the existing catalog is not found: %v", err)
	}
}
