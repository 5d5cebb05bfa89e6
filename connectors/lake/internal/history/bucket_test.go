package history_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/internal/buckets"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func connect(t *testing.T, store testenv.ObjectStore) *buckets.Connection {
	location, err := objstore.ParseLocation(store.Location + "/history")
	must(t, err)
	transport, settings := objstore.NewTransport(), store.Settings
	t.Cleanup(transport.CloseIdleConnections)

	connection, err := buckets.Open(buckets.Options{
		Location:  location,
		Transport: transport,
		S3:        s3.Options{Endpoint: store.Endpoint, AccessKey: settings["s3.access-key-id"], SecretKey: settings["s3.secret-access-key"]},
		Config: buckets.Config{
			GCSEndpoint:    store.Endpoint,
			GCSIsAnonymous: true,
			AzureEndpoint:  store.Endpoint,
			AzureKey:       connectapi.Password(settings["azure.account.key"]),
		},
	})
	must(t, err)
	return connection
}

// interrupted is a bucket in which some deletes fail. Each step ends with one, and so does the move of each file in a rename.
type interrupted struct {
	objstore.Bucket
	mu     sync.Mutex
	random *rand.Rand
}

func (b *interrupted) Delete(ctx context.Context, name string) error {
	b.mu.Lock()
	fails := b.random.IntN(20) == 0
	b.mu.Unlock()
	if fails {
		return objstore.NewError(http.StatusServiceUnavailable, errors.New("the store is away"))
	}
	return b.Bucket.Delete(ctx, name)
}

func TestHistoriesInBucketsAddUpToTheirSources(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		bucket, seed := connect(t, store), testenv.Seed(t)
		must(t, history.NewInBucket(bucket, history.Options{}).Check(t.Context()))
		failing := *bucket
		failing.Bucket = &interrupted{Bucket: bucket.Bucket, random: rand.New(rand.NewPCG(seed, 2))}

		replicatest.Run(t, seed, replicatest.System{
			Mode:  replica.History,
			Steps: 100,
			Open: func(*testing.T) replica.Target {
				return history.NewInBucket(&failing, history.Options{Version: "test"})
			},
			Read: func(t *testing.T, table string) (rows []replicatest.Row) {
				local := filepath.Join(t.TempDir(), "file")
				for object, err := range bucket.List(t.Context(), objstore.Query{Prefix: "history/" + strings.Replace(table, ".", "/", 1) + "/"}) {
					if must(t, err); strings.HasSuffix(object.Name, ".parquet") {
						content, _, err := objstore.ReadAll(t.Context(), bucket, object.Name)
						must(t, errors.Join(err, os.WriteFile(local, content, 0o600)))
						rows = append(rows, readFile(t, local)...)
					}
				}
				return rows
			},
		})
	})
}
