package tables

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"uuid"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/internal/objstore"
)

// CheckStorage returns an error unless files can be written, read and removed at a location. For a local folder that does
// not exist, it checks the nearest parent that does.
func CheckStorage(ctx context.Context, location string, properties map[string]string) error {
	if folder := LocalFolder(location); folder != "" {
		for _, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist); _, err = os.Stat(folder) {
			folder = filepath.Dir(folder)
		}
		location = folder
	}

	clients := objects.NewClients(KeyPrefix)
	defer clients.Close()
	storage, err := iceio.LoadFS(context.WithValue(ctx, clientsKey{}, clients), properties, location)
	if err != nil {
		return fmt.Errorf("opening %s: %w", location, err)
	}
	path := strings.TrimSuffix(location, "/") + "/penstock-check-" + uuid.New().String()
	return probe(ctx, storage.(iceio.WriteFileIO), path, storage.Remove)
}

// CheckCommits returns an error if a catalog in a folder of a bucket could lose commits, since the store ignores conditions.
func CheckCommits(ctx context.Context, o Options) error {
	if o.Kind != Folder || LocalFolder(o.Properties["warehouse"]) != "" {
		return nil
	}

	clients := objects.NewClients(KeyPrefix)
	defer clients.Close()
	warehouse, err := openWarehouse(ctx, clients, o.Properties)
	if err != nil {
		return err
	}
	return objstore.CheckConditions(ctx, warehouse.Connection, warehouse.Folder.Prefix()+"penstock-check-"+uuid.New().String())
}

// CheckStorage returns an error unless the data files of the table can be written, read and removed.
func (t *Table) CheckStorage() error {
	remove := t.fs.Remove
	if t.IsManaged() {
		remove = func(context.Context, string) error { return nil }
	}
	return probe(t.ctx, t.fs, t.locations.NewDataLocation(t.newFileName(".check"), ""), remove)
}

func probe(ctx context.Context, storage iceio.WriteFileIO, path string, remove func(context.Context, string) error) error {
	if err := storage.WriteFile(ctx, path, []byte("This file tests the privileges of a connector.\n")); err != nil {
		return fmt.Errorf("writing a test file (in S3 that needs s3:PutObject): %w", err)
	}

	file, readErr := storage.Open(ctx, path)
	if readErr == nil {
		readErr = file.Close()
	}
	if err := remove(ctx, path); err != nil {
		return fmt.Errorf("removing the test file %s (in S3 that needs s3:DeleteObject): %w", path, err)
	}
	if readErr != nil {
		return fmt.Errorf("reading a test file (in S3 that needs s3:GetObject): %w", readErr)
	}
	return nil
}
