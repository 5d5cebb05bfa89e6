package tables

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"uuid"

	"github.com/apache/iceberg-go/catalog/hadoop"
	"github.com/apache/iceberg-go/table"
)

// A catalog in a local folder commits a version, and then writes its number into the hint. The library lists the versions, but
// readers such as DuckDB believe the hint. If it is outdated, they miss a commit until the next one, which may never come.

// localCatalog is the library's catalog in a local folder. Its loads repair outdated hints.
type localCatalog struct {
	*hadoop.Catalog
	isReadOnly bool
}

func newLocalCatalog(ctx context.Context, o Options) (*localCatalog, error) {
	c, err := hadoop.NewCatalog(ctx, o.Name, o.Properties["warehouse"], o.Properties)
	return &localCatalog{Catalog: c, isReadOnly: o.CreatesNothing}, err
}

// LoadTable also writes the hint if a commit was interrupted before it.
func (c *localCatalog) LoadTable(ctx context.Context, id table.Identifier) (*table.Table, error) {
	loaded, err := c.Catalog.LoadTable(ctx, id)
	if err != nil || c.isReadOnly {
		return loaded, err
	}

	match := versionName.FindStringSubmatch(loaded.MetadataLocation())
	if match == nil {
		return loaded, nil
	}
	number, _ := strconv.Atoi(match[1])
	return loaded, syncedFS{}.advanceHint(ctx, filepath.Dir(LocalFolder(loaded.MetadataLocation())), number)
}

// ListNamespaces returns none if the warehouse has not been created yet.
func (c *localCatalog) ListNamespaces(ctx context.Context, parent table.Identifier) ([]table.Identifier, error) {
	namespaces, err := c.Catalog.ListNamespaces(ctx, parent)
	if len(parent) == 0 && errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return namespaces, err
}

// Rename is how the library replaces a hint. A slow commit may replace that of a later one, which is then restored.
func (fs syncedFS) Rename(ctx context.Context, from, to string) error {
	if err := fs.LocalFS.Rename(ctx, from, to); err != nil || filepath.Base(to) != hintName {
		return err
	}
	folder := filepath.Dir(LocalFolder(to))
	return fs.advanceHint(ctx, folder, readHint(folder))
}

// advanceHint makes the hint in a folder name the newest version, given one that exists. It looks for later versions after each
// write, since their commits may have written the hint meanwhile.
func (fs syncedFS) advanceHint(ctx context.Context, folder string, number int) error {
	const maxWrites = 10 // if other commits come as fast as that, they write the hint themselves
	for range maxWrites {
		for hasVersion(folder, number+1) {
			number++
		}
		if readHint(folder) >= number || !hasVersion(folder, number) { // the table may have been dropped
			return nil
		}

		temporary := filepath.Join(folder, uuid.New().String()+"-version-hint.temp")
		err := fs.WriteFile(ctx, temporary, []byte(strconv.Itoa(number)))
		if err == nil {
			err = os.Rename(temporary, filepath.Join(folder, hintName))
		}
		if err != nil {
			_ = os.Remove(temporary)
			return fmt.Errorf("updating %s in %s: %w", hintName, folder, err)
		}
	}
	return nil
}

// readHint returns 0 if a folder has no valid hint.
func readHint(folder string) int {
	text, _ := os.ReadFile(filepath.Join(folder, hintName))
	number, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return number
}

func hasVersion(folder string, number int) bool {
	for _, suffix := range []string{".metadata.json", ".gz.metadata.json"} {
		if _, err := os.Stat(filepath.Join(folder, fmt.Sprint("v", number, suffix))); err == nil {
			return true
		}
	}
	return false
}
