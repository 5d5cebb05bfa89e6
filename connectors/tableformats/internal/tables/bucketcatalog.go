package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"sync"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/bytecache"
	"github.com/penstockio/penstock/internal/objstore"
)

// bucketCatalog is a catalog in a folder of an object store. Its files are those of Iceberg's Hadoop catalog.
//
// The library's catalog commits by renaming files, which in a bucket lets two commits overwrite each other, and it lists all
// manifests of a table three times for each. This one uses conditional writes (bucketversions.go). Other engines do rename, so they
// must not write these tables.
type bucketCatalog struct {
	warehouse  filestore.Bucket
	properties iceberg.Properties
	isReadOnly bool

	versions *bytecache.Cache[*version] // the last that was seen, by the prefixes of folders
	locks    sync.Map                   // of *sync.Mutex, by the prefixes of folders
}

func newBucketCatalog(warehouse filestore.Bucket, o Options) *bucketCatalog {
	return &bucketCatalog{
		warehouse:  warehouse,
		properties: o.Properties,
		isReadOnly: o.CreatesNothing,
		versions:   bytecache.New[*version](cmp.Or(o.CacheBytes, maxVersionBytes)), // they share their metadata with those of the Catalog
	}
}

func (c *bucketCatalog) locationOf(id table.Identifier) objstore.Location {
	return c.warehouse.Folder.Join(id...)
}

func (c *bucketCatalog) folderOf(id table.Identifier) versionFolder {
	return versionFolder{c.warehouse, c.locationOf(id).Join("metadata").Prefix(), c.isReadOnly}
}

func (c *bucketCatalog) lock(f versionFolder) (unlock func()) {
	stored, _ := c.locks.LoadOrStore(f.prefix, &sync.Mutex{})
	mu := stored.(*sync.Mutex)
	mu.Lock()
	return mu.Unlock
}

// note keeps the result of a load or a commit.
func (c *bucketCatalog) note(f versionFolder, v *version, err error) {
	if err != nil {
		c.versions.Remove(f.prefix)
	} else {
		c.versions.Add(f.prefix, v, sizeOfMetadata(v.metadata))
	}
}

// load returns the newest version. The caller has locked the folder.
func (c *bucketCatalog) load(ctx context.Context, f versionFolder) (*version, error) {
	known, _ := c.versions.Get(f.prefix)
	v, err := f.load(ctx, known)
	c.note(f, v, err)
	return v, err
}

func (c *bucketCatalog) tableOf(id table.Identifier, metadata table.Metadata, location string) *table.Table {
	return table.New(id, metadata, location, iceio.LoadFSFunc(c.properties, location), c)
}

func (c *bucketCatalog) LoadTable(ctx context.Context, id table.Identifier) (*table.Table, error) {
	folder := c.folderOf(id)
	defer c.lock(folder)()

	v, err := c.load(ctx, folder)
	if err != nil {
		return nil, err
	}

	// Metadata has absolute paths, so work on a copy would write and delete the files of the original.
	if found, err := objstore.ParseLocation(v.metadata.Location()); err != nil || found != c.locationOf(id) {
		return nil, fmt.Errorf("the table in %s %w: its metadata still names the files in %s, which the sink will not touch. "+
			"Use an empty prefix", c.locationOf(id), ErrMisplaced, v.metadata.Location())
	}
	return c.tableOf(id, v.metadata, folder.urlOf(v.object.Name)), nil
}

func (c *bucketCatalog) CreateTable(
	ctx context.Context, id table.Identifier, schema *iceberg.Schema, options ...catalog.CreateTableOpt,
) (*table.Table, error) {
	config := catalog.CreateTableCfg{SortOrder: table.UnsortedSortOrder}
	for _, option := range options {
		option(&config)
	}
	metadata, err := table.NewMetadata(schema, config.PartitionSpec, config.SortOrder, c.locationOf(id).String(), config.Properties)
	if err != nil {
		return nil, err
	}

	folder := c.folderOf(id)
	defer c.lock(folder)()
	if _, err := c.load(ctx, folder); err == nil { // its first version may have expired
		return nil, catalog.ErrTableAlreadyExists
	} else if !errors.Is(err, catalog.ErrNoSuchTable) {
		return nil, err
	}

	v, err := folder.commit(ctx, &version{}, metadata)
	if c.note(folder, v, err); errors.Is(err, errOutdatedBase) {
		return nil, catalog.ErrTableAlreadyExists
	} else if err != nil {
		return nil, err
	}
	return c.tableOf(id, metadata, folder.urlOf(v.object.Name)), nil
}

// CommitTable tries the version that it has seen last, and then the newest.
func (c *bucketCatalog) CommitTable(
	ctx context.Context, id table.Identifier, requirements []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	folder := c.folderOf(id)
	defer c.lock(folder)()

	commitOn := func(base *version) (table.Metadata, string, error) {
		for _, r := range requirements {
			if err := r.Validate(base.metadata); err != nil {
				return nil, "", err
			}
		}
		updated, err := table.UpdateTableMetadata(base.metadata, updates, folder.urlOf(base.object.Name))
		if err != nil {
			return nil, "", err
		}

		v, err := folder.commit(ctx, base, updated)
		if err != nil { // the next load compares the base with what it finds
			return nil, "", err
		}
		c.note(folder, v, nil)
		return updated, folder.urlOf(v.object.Name), nil
	}

	known, _ := c.versions.Get(folder.prefix)
	if known != nil {
		if updated, location, err := commitOn(known); !errors.Is(err, errOutdatedBase) {
			return updated, location, err
		}
	}

	base, err := c.load(ctx, folder)
	if err != nil {
		return nil, "", err
	}
	if known != nil && known.metadata.TableUUID() != base.metadata.TableUUID() {
		return nil, "", fmt.Errorf("%w: another table has taken its place", catalog.ErrNoSuchTable)
	}
	return commitOn(base)
}

// PurgeTable removes the versions first, the newest of them last, and then the hint. So an interruption leaves the whole table,
// or none.
func (c *bucketCatalog) PurgeTable(ctx context.Context, id table.Identifier) error {
	loaded, err := c.LoadTable(ctx, id)
	if err != nil {
		return err
	}
	folder := c.folderOf(id)
	defer c.lock(folder)()
	c.versions.Remove(folder.prefix)

	prefix, hint := c.locationOf(id).Prefix(), folder.prefix+hintName
	if !loaded.Properties().GetBool("gc.enabled", true) {
		prefix = folder.prefix
	}
	var earlier, newest, others []string
	for object, err := range c.warehouse.Connection.List(ctx, objstore.Query{Prefix: prefix, IsRecursive: true}) {
		switch {
		case err != nil:
			return folder.explain(err)
		case object.IsFolder, object.Name == hint:
		case folder.urlOf(object.Name) == loaded.MetadataLocation():
			newest = []string{object.Name}
		case versionName.MatchString(object.Name):
			earlier = append(earlier, object.Name)
		default:
			others = append(others, object.Name)
		}
	}

	for _, names := range [][]string{earlier, newest, {hint}, others} {
		if err := folder.remove(ctx, names); err != nil {
			return err
		}
	}
	return nil
}

func (c *bucketCatalog) DropTable(ctx context.Context, id table.Identifier) error {
	return c.PurgeTable(ctx, id)
}

func (*bucketCatalog) RenameTable(context.Context, table.Identifier, table.Identifier) (*table.Table, error) {
	return nil, fmt.Errorf("renaming a table is %w in a folder", ErrUnsupported)
}

// CreateNamespace does nothing, since a bucket has no empty folders.
func (*bucketCatalog) CreateNamespace(context.Context, table.Identifier, iceberg.Properties) error {
	return nil
}

func (c *bucketCatalog) LoadNamespaceProperties(_ context.Context, namespace table.Identifier) (iceberg.Properties, error) {
	return iceberg.Properties{"location": c.locationOf(namespace).String()}, nil
}

func (c *bucketCatalog) ListNamespaces(ctx context.Context, parent table.Identifier) ([]table.Identifier, error) {
	_, namespaces, err := c.children(ctx, parent)
	return namespaces, err
}

func (c *bucketCatalog) ListTables(ctx context.Context, namespace table.Identifier) iter.Seq2[table.Identifier, error] {
	return func(yield func(table.Identifier, error) bool) {
		tables, _, err := c.children(ctx, namespace)
		if err != nil {
			yield(nil, err)
		}
		for _, id := range tables {
			if !yield(id, nil) {
				return
			}
		}
	}
}

// children returns the folders in a namespace that are tables, and the others.
func (c *bucketCatalog) children(ctx context.Context, parent table.Identifier) (tables, namespaces []table.Identifier, _ error) {
	for object, err := range c.warehouse.Connection.List(ctx, objstore.Query{Prefix: c.locationOf(parent).Prefix()}) {
		if err != nil {
			return nil, nil, filestore.Explain(c.warehouse.Connection, err)
		}
		if !object.IsFolder || object.Name == c.locationOf(parent).Prefix() {
			continue
		}

		id := append(slices.Clone(parent), path.Base(object.Name))
		switch _, _, err := c.folderOf(id).findNewest(ctx); {
		case err == nil:
			tables = append(tables, id)
		case errors.Is(err, catalog.ErrNoSuchTable):
			namespaces = append(namespaces, id)
		default:
			return nil, nil, err
		}
	}
	return tables, namespaces, nil
}
