package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/bench/lakeproxy"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	lakeBucket = "lake"
	storeDelay = 50 * time.Millisecond
)

// bucketLake is a folder in MinIO that has one writer. Every request of that writer and of its catalog is delayed and counted.
type bucketLake struct {
	store     *testenv.MinIO
	folder    string
	namespace string
	visible   *visibility
	watcher   *lakeproxy.Watcher

	writerToStore *lakeproxy.Proxy

	// These are set if the lake has a REST catalog.
	catalogURL                      string // without the proxy
	writerToCatalog, catalogToStore *lakeproxy.Proxy
}

// lakeCounts are the requests of a lake.
type lakeCounts struct {
	store     lakeproxy.Counts // all requests to the store
	ofCatalog lakeproxy.Counts // the part of them that the catalog has made
	toCatalog int64
}

func (c lakeCounts) minus(earlier lakeCounts) lakeCounts {
	return lakeCounts{c.store.Minus(earlier.store), c.ofCatalog.Minus(earlier.ofCatalog), c.toCatalog - earlier.toCatalog}
}

// startLakeStore starts MinIO, and lets DuckDB read it without a delay.
func startLakeStore(servers *cleanups) (*testenv.MinIO, error) {
	store, err := testenv.NewMemoryMinIO(lakeBucket)
	if err != nil {
		return nil, err
	}
	servers.add(store.Remove)
	return store, connectDuckDB(store, store.URL)
}

// newBucketLake returns a lake whose folder and namespace have a name.
func newBucketLake(store *testenv.MinIO, name string, servers *cleanups) (l *bucketLake, err error) {
	l = &bucketLake{store: store, folder: name, namespace: name, visible: newVisibility()}
	l.watcher = lakeproxy.NewWatcher(versionColumn, l.visible.onCommit)
	servers.add(l.watcher.Close)

	l.writerToStore, err = startDelayingProxy(store.URL, l.watcher, servers)
	return l, err
}

func startDelayingProxy(server string, watcher *lakeproxy.Watcher, servers *cleanups) (*lakeproxy.Proxy, error) {
	proxy, err := lakeproxy.Start(server, storeDelay, watcher)
	if err == nil {
		servers.add(proxy.Close)
	}
	return proxy, err
}

// addCatalogs gives each lake a REST catalog. The lakes must be in one store.
func addCatalogs(lakes []*bucketLake, servers *cleanups) (err error) {
	if len(lakes) == 0 {
		return nil
	}

	var warehouses []testenv.Warehouse
	for _, l := range lakes {
		if l.catalogToStore, err = startDelayingProxy(l.store.URL, l.watcher, servers); err != nil {
			return err
		}
		warehouses = append(warehouses, testenv.Warehouse{Location: l.location(), Endpoint: l.catalogToStore.URL})
	}

	catalogs, err := testenv.StartBucketCatalogs(lakes[0].store, warehouses...)
	if err != nil {
		return err
	}
	servers.add(catalogs.Kill)

	for i, l := range lakes {
		l.catalogURL = catalogs.URLs[i]
		if l.writerToCatalog, err = startDelayingProxy(l.catalogURL, nil, servers); err != nil {
			return err
		}
	}
	return nil
}

func (l *bucketLake) hasCatalog() bool { return l.catalogURL != "" }

func (l *bucketLake) location() string { return "s3://" + lakeBucket + "/" + l.folder }

func (l *bucketLake) locationOf(table string) string {
	return l.location() + "/" + l.namespace + "/" + table
}

func (l *bucketLake) counts() lakeCounts {
	c := lakeCounts{store: l.writerToStore.Counts()}
	if l.hasCatalog() {
		c.ofCatalog, c.toCatalog = l.catalogToStore.Counts(), l.writerToCatalog.Counts().Total()
		c.store = c.store.Plus(c.ofCatalog)
	}
	return c
}

// target returns the settings of a pipeline's target for the format "iceberg" or "delta".
func (l *bucketLake) target(format string) map[string]any {
	if !l.hasCatalog() {
		keys := url.UserPassword(l.store.AccessKey, l.store.SecretKey)
		query := "region=us-east-1&endpoint=" + l.writerToStore.URL
		return map[string]any{"url": fmt.Sprintf("%s+s3://%s@%s/%s?%s", format, keys, lakeBucket, l.folder, query)}
	}

	return map[string]any{
		"url": "iceberg+rest+" + l.writerToCatalog.URL,
		"config": map[string]string{
			"iceberg.catalog.s3.endpoint":          l.writerToStore.URL,
			"iceberg.catalog.s3.region":            "us-east-1",
			"iceberg.catalog.s3.access-key-id":     l.store.AccessKey,
			"iceberg.catalog.s3.secret-access-key": l.store.SecretKey,
		},
	}
}

// findIceberg returns what a reader opens to get the current version of a table.
func (l *bucketLake) findIceberg(table string) (string, error) {
	if !l.hasCatalog() {
		return l.locationOf(table), nil
	}

	var loaded struct {
		Location string `json:"metadata-location"`
	}
	err := l.askCatalog(http.MethodGet, table, &loaded)
	return loaded.Location, err
}

// askCatalog sends a request about a table, and decodes the response into result unless that is nil.
func (l *bucketLake) askCatalog(method, table string, result any) error {
	request, err := http.NewRequest(method, l.catalogURL+"/v1/namespaces/"+l.namespace+"/tables/"+table, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("the catalog responds to %s of the table %s with %s", method, table, response.Status)
	}
	if result == nil {
		return nil
	}
	return json.NewDecoder(response.Body).Decode(result)
}

// drop removes a table behind the writer's back.
func (l *bucketLake) drop(table string) error {
	if l.hasCatalog() {
		return l.askCatalog(http.MethodDelete, table, nil)
	}

	client, err := newStoreClient(l.store)
	if err != nil {
		return err
	}
	objects, err := listObjects(l.store, lakeBucket, path.Join(l.folder, l.namespace, table)+"/")
	for _, object := range objects {
		err = errors.Join(err, client.RemoveObject(context.Background(), lakeBucket, object.Key, minio.RemoveObjectOptions{}))
	}
	return err
}

func newStoreClient(store *testenv.MinIO) (*minio.Client, error) {
	return minio.New(strings.TrimPrefix(store.URL, "http://"), &minio.Options{
		Creds:     credentials.NewStaticV4(store.AccessKey, store.SecretKey, ""),
		Region:    "us-east-1",
		Transport: http.DefaultTransport,
	})
}

// listObjects returns all objects below a prefix, without a delay.
func listObjects(store *testenv.MinIO, bucket, prefix string) (objects []minio.ObjectInfo, _ error) {
	client, err := newStoreClient(store)
	if err != nil {
		return nil, err
	}

	query := minio.ListObjectsOptions{Prefix: prefix, Recursive: true}
	for object := range client.ListObjects(context.Background(), bucket, query) {
		if object.Err != nil {
			return nil, object.Err // it is the last one
		}
		objects = append(objects, object)
	}
	return objects, nil
}
