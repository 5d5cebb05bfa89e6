package compat

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const bucketName = "lake"

// bucket is a bucket of MinIO. It is saved as a folder with a file for each object, which any store can take.
type bucket struct {
	objstore.Bucket
	server *testenv.MinIO
}

func startBucket(t *testing.T) *bucket {
	server := testenv.StartMinIO(t, bucketName)
	client, err := s3.New(bucketName, s3.Options{
		Endpoint:  server.URL,
		Region:    "us-east-1",
		AccessKey: server.AccessKey,
		SecretKey: server.SecretKey,
	})
	check(t, err)
	return &bucket{client, server}
}

// variable returns the environment variable to which the result of urlOf refers, since the store has another port each time.
func (b *bucket) variable() string {
	address, _ := url.Parse(b.server.URL)
	return "STORE_PORT=" + address.Port()
}

func (b *bucket) urlOf(prefix string) string {
	return fmt.Sprintf("s3://%s@%s/%s?region=us-east-1&endpoint=http://127.0.0.1:${env:STORE_PORT}",
		url.UserPassword(b.server.AccessKey, b.server.SecretKey), bucketName, prefix)
}

func (b *bucket) read(t *testing.T, name string) []byte {
	content, _, err := objstore.ReadAll(t.Context(), b, name)
	check(t, err)
	return content
}

func (b *bucket) save(t *testing.T, w workspace) {
	for object, err := range b.List(t.Context(), objstore.Query{IsRecursive: true}) {
		check(t, err)
		path := w.path(bucketName + "/" + object.Name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, b.read(t, object.Name), 0o600))
	}
}

func (b *bucket) restore(t *testing.T, w workspace) {
	check(t, fs.WalkDir(os.DirFS(w.path(bucketName)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return b.Put(t.Context(), name, objstore.Bytes(readFile(t, w.path(bucketName+"/"+name))), objstore.PutOptions{})
	}))
}

// metadataOf returns the name of the present metadata of the Iceberg table in a folder.
func (b *bucket) metadataOf(t *testing.T, folder string) string {
	version := bytes.TrimSpace(b.read(t, folder+"/metadata/version-hint.text"))
	return fmt.Sprintf("%s/metadata/v%s.metadata.json", folder, version)
}

func (b *bucket) countDeleteFiles(t *testing.T, folder string) int {
	totals := gjson.GetBytes(b.read(t, b.metadataOf(t, folder)), "snapshots.#.summary.total-delete-files").Array()
	count, err := strconv.Atoi(totals[len(totals)-1].String())
	check(t, err)
	return count
}

// readIceberg returns the rows that pyiceberg finds in the table in a folder.
func (b *bucket) readIceberg(t *testing.T, folder string) [][]string {
	result, err := testenv.PyIceberg("s3://"+bucketName+"/"+b.metadataOf(t, folder), map[string]string{
		"s3.endpoint":          b.server.URL,
		"s3.region":            "us-east-1",
		"s3.access-key-id":     b.server.AccessKey,
		"s3.secret-access-key": b.server.SecretKey,
	})
	check(t, err)
	return result.Rows
}
