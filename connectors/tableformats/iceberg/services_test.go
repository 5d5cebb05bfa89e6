package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	columntype "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// withoutAWSCredentials takes the machine's credentials from a test, and keeps the SDK from looking for a role.
func withoutAWSCredentials(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, name := range []string{"SHARED_CREDENTIALS_FILE", "CONFIG_FILE"} {
		t.Setenv("AWS_"+name, filepath.Join(t.TempDir(), "none"))
	}
	for _, name := range strings.Fields(`ACCESS_KEY_ID SECRET_ACCESS_KEY PROFILE WEB_IDENTITY_TOKEN_FILE
		CONTAINER_CREDENTIALS_RELATIVE_URI CONTAINER_CREDENTIALS_FULL_URI`) {
		t.Setenv("AWS_"+name, "")
	}
}

// awsCatalog stands in for the REST catalogs of Glue and S3 Tables. It wants signed requests, and has its tables in gofakes3.
type awsCatalog struct {
	config config // of a connector that uses it
	store  *faultyServer
	server *faultyServer // of the catalog itself

	mu                sync.Mutex
	chosenLocation    string // of new tables; empty: the client must name one
	namespaceLocation string
	metadata          table.Metadata // of its only table
	version           int
	signers           map[string]bool // the access keys and scopes of all requests
	tableConfig       config          // that comes with the table
	vended            func() config   // returns the credentials that it gives out; may be nil
}

func newAWSCatalog(t *testing.T, bucket, warehouse string) *awsCatalog {
	withoutAWSCredentials(t)
	backend := s3mem.New()
	must(t, backend.CreateBucket(bucket))
	store := gofakes3.New(backend).Server()

	c := &awsCatalog{signers: map[string]bool{}}
	c.store = newFaultyServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("X-Amz-Checksum-Crc32c")
		store.ServeHTTP(w, r)
	}))
	c.config, c.server = config{}, newFaultyServer(t, c)
	for key, value := range (config{
		"type": "rest", "uri": c.server.URL, "warehouse": warehouse,
		"rest.sigv4-enabled": "true", "rest.signing-name": "glue", "rest.signing-region": "eu-west-1",
		"s3.endpoint": c.store.URL, "s3.region": "eu-west-1", "s3.access-key-id": "storage", "s3.secret-access-key": "secret",
	}) {
		c.config["iceberg.catalog."+key] = value
	}
	return c
}

func (c *awsCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	status, answer := c.answer(r)
	if text, isError := answer.(string); isError {
		answer = map[string]any{"error": map[string]any{"code": status, "message": text, "type": "InvalidInputException"}}
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(answer)
}

func (c *awsCatalog) answer(r *http.Request) (status int, answer any) {
	credential, isSigned := strings.CutPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=")
	if !isSigned {
		return http.StatusForbidden, "Missing Authentication Token"
	}
	parts := strings.Split(credential, "/")
	c.signers[parts[0]+" "+parts[2]+" "+parts[3]] = true

	var body struct {
		Location   string
		Schema     *iceberg.Schema
		Properties iceberg.Properties
		Updates    table.Updates
	}
	_ = json.NewDecoder(r.Body).Decode(&body)

	switch path := r.URL.Path; {
	case path == "/v1/config":
		return http.StatusOK, map[string]config{"defaults": {}, "overrides": {}}
	case !strings.Contains(path, "/tables"):
		return http.StatusOK, map[string]any{"namespace": []string{"shop"}, "properties": config{"location": c.namespaceLocation}}
	case strings.HasSuffix(path, "/tables") && body.Location+c.chosenLocation == "":
		return http.StatusBadRequest, "Location information cannot be null while creating an iceberg table"
	case strings.HasSuffix(path, "/tables"):
		location := body.Location + c.chosenLocation
		c.metadata = must1(table.NewMetadata(body.Schema, iceberg.UnpartitionedSpec, table.UnsortedSortOrder, location, body.Properties))
	case c.metadata == nil:
		return http.StatusNotFound, "no such table"
	case strings.HasSuffix(path, "/credentials"):
		return http.StatusOK, map[string]any{"storage-credentials": c.storageCredentials()}
	case r.Method == http.MethodDelete:
		return c.drop(r.URL.Query().Get("purgeRequested") == "true")
	case r.Method == http.MethodPost:
		c.metadata = must1(table.UpdateTableMetadata(c.metadata, body.Updates, c.metadataLocation()))
		c.version++
	}
	return http.StatusOK, map[string]any{
		"metadata-location":   c.metadataLocation(),
		"metadata":            c.metadata,
		"config":              c.tableConfig,
		"storage-credentials": c.storageCredentials(),
	}
}

func (c *awsCatalog) storageCredentials() []any {
	if c.vended == nil {
		return nil
	}
	return []any{map[string]any{"prefix": "s3://", "config": c.vended()}}
}

func (c *awsCatalog) drop(purges bool) (status int, answer any) {
	switch isS3Tables := c.chosenLocation != ""; {
	case purges && !isS3Tables:
		return http.StatusBadRequest, "PurgeRequested cannot be true for Glue iceberg tables."
	case !purges && isS3Tables:
		return http.StatusBadRequest, "S3 Tables only supports dropping tables with purge enabled."
	}
	c.metadata = nil
	return http.StatusNoContent, nil
}

func (c *awsCatalog) metadataLocation() string {
	return fmt.Sprintf("%s/metadata/%d.metadata.json", c.metadata.Location(), c.version)
}

func TestGlueIsToldWhereToPutANewTable(t *testing.T) {
	for _, c := range []struct{ setting, ofNamespace, want string }{
		{"", "s3://lake/shop.db/", "s3://lake/shop.db/fruit"},
		{"s3://lake/raw", "s3://lake/shop.db", "s3://lake/raw/shop/fruit"},
	} {
		glue := newAWSCatalog(t, "lake", "123456789012")
		glue.namespaceLocation, glue.config["iceberg.tables.location"] = c.ofNamespace, c.setting
		l := newLake(t, glue.config)

		l.start().commit(fruit.insert(1, "kiwi"))

		if got := l.table(tableName).Location(); got != c.want || l.contents().Rows() != 1 {
			t.Errorf("the table is at %s with %d rows, want %s", got, l.contents().Rows(), c.want)
		}
	}
}

func TestTablesAreDroppedInGlueAndS3Tables(t *testing.T) {
	for _, chosenLocation := range []string{"", "s3://lake"} {
		service := newAWSCatalog(t, "lake", "123456789012")
		service.chosenLocation, service.namespaceLocation = chosenLocation, "s3://lake/shop.db"
		l := newLake(t, service.config)
		l.start().commit(fruit.insert(1, "kiwi"))

		must(t, l.catalog.Drop(t.Context(), tableName))

		if _, err := l.catalog.Load(t.Context(), tableName, "main"); !errors.Is(err, tables.ErrNoSuchTable) {
			t.Errorf("loading the dropped table: %v", err)
		}
	}
}

func TestNamesOfReplicasFitS3Tables(t *testing.T) {
	l := newLake(t, newAWSCatalog(t, "lake", "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake").config)

	for namespace, want := range map[string]string{"": "my_shop.order_items_2", "Raw-Data": "raw_data.order_items_2"} {
		target := icebergtarget.New(l.catalog, icebergtarget.Options{Namespace: namespace})
		if got := target.TableName(replica.Name{Namespace: "My-Shop", Table: "_Order$Items-2"}); got.String() != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for source, want := range map[string]string{"createdAt": "createdat", "_Pos": "_pos_", "a b": "a b"} {
		if got := icebergtarget.New(l.catalog, icebergtarget.Options{}).ColumnName(source); got != want {
			t.Errorf("column %s is named %s, want %s", source, got, want)
		}
	}
}

func TestASettingForPartitionsInS3TablesMaySpellAColumnAsTheSourceDoes(t *testing.T) {
	s3Tables := newAWSCatalog(t, "lake", "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake")
	s3Tables.chosenLocation = "s3://lake"
	l := newLake(t, s3Tables.config)
	target := icebergtarget.New(l.catalog, icebergtarget.Options{Properties: config{}, PartitionBy: func(string) string { return "shopId" }})
	column := replica.Column{Name: target.ColumnName("shopId"), Type: columntype.TypeOf(connectapi.Int32Schema)}
	of := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "fruit"}, Columns: []replica.Column{column}}
	var sent []byte
	s3Tables.server.onRequests(http.MethodPost, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		body := must1(io.ReadAll(r.Body))
		sent, r.Body = append(sent, body...), io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	})

	must(t, target.Create(t.Context(), &replica.Step{Table: of, State: replica.State{Revision: 1, Data: []byte("{}")}}))

	if !bytes.Contains(sent, []byte(`"name":"shopid","transform":"identity"`)) {
		t.Errorf("the table was created with %s", sent)
	}
}

func TestErrorOfGlueWithoutAnyLocationNamesTheSetting(t *testing.T) {
	l := newLake(t, newAWSCatalog(t, "lake", "123456789012").config)

	err := l.start().tryWrite(fruit.insert(1, "kiwi"))

	wantError(t, err, "Location information cannot be null", "iceberg.tables.location")
}

func TestRequestsToTheCatalogAreSignedWithTheFirstKeyThatThereIs(t *testing.T) {
	for _, want := range []string{"storage", "machine", "catalog"} {
		glue := newAWSCatalog(t, "lake", "123456789012")
		if want != "storage" {
			t.Setenv("AWS_ACCESS_KEY_ID", "machine")
			t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
		}
		if want == "catalog" {
			glue.config["iceberg.catalog.rest.access-key-id"] = "catalog"
			glue.config["iceberg.catalog.rest.secret-access-key"] = "secret"
		}

		_, err := newLake(t, glue.config).catalog.Load(t.Context(), tableName, "main")

		if !errors.Is(err, tables.ErrNoSuchTable) {
			t.Fatal(err)
		}
		if got := slices.Collect(maps.Keys(glue.signers)); !slices.Equal(got, []string{want + " eu-west-1 glue"}) {
			t.Errorf("the requests are signed by %q, want %s", got, want)
		}
	}
}

func TestFilesInS3TablesAreNeitherListedNorDeleted(t *testing.T) {
	const bucket = "63a8e430-6e0b-46f5--table-s3"
	s3Tables := newAWSCatalog(t, bucket, "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake")
	s3Tables.chosenLocation, s3Tables.config["iceberg.tables"] = "s3://"+bucket, tableName
	s3Tables.store.fault.Store(new(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		isRefused := r.Method == http.MethodDelete || r.URL.Query().Has("delete") || r.URL.Query().Has("list-type")
		if isRefused {
			t.Errorf("S3 Tables does not allow %s %s", r.Method, r.URL)
			w.WriteHeader(http.StatusMethodNotAllowed)
		}
		return isRefused
	}))
	l := newLake(t, s3Tables.config)
	fill(l.start(), 12)

	must(t, settings.Validate(t.Context(), decode(t, l.config)))
	result, err := upkeep.Run(t.Context(), l.table(tableName), upkeep.Options{MaxBytes: 1 << 30, OrphanAge: time.Nanosecond})

	must(t, err)
	if age, isSet := l.table(tableName).Properties()[table.MaxSnapshotAgeMsKey]; isSet || result.RemovedFiles != 4 {
		t.Errorf("snapshots have the maximum age %q, and the upkeep has %s", age, result)
	}
}

func TestTagsInS3TablesGetAWarningAndAreRemovedWhenOverdue(t *testing.T) {
	const bucket = "63a8e430-6e0b-46f5--table-s3"
	s3Tables := newAWSCatalog(t, bucket, "arn:aws:s3tables:eu-west-1:123456789012:bucket/lake")
	s3Tables.chosenLocation = "s3://" + bucket
	ctx, l := t.Context(), newLake(t, s3Tables.config)
	fill(l.start(), 3)
	must(t, l.table(tableName).Begin().Commit(ctx, func(*tables.Table) (*tables.Change, error) {
		return &tables.Change{SnapshotID: tables.NewSnapshotID(), Properties: config{tables.MomentProperty: "now"}}, nil
	}))

	for name, keep := range map[string]time.Duration{"long": time.Hour, "short": time.Millisecond} {
		must(t, l.table(tableName).SetTag(ctx, replica.Tag{Name: name, Moment: "now", Keep: keep}))
	}

	testenv.Eventually(t, 30*time.Second, "only the long tag is left", func() bool {
		must1(upkeep.Run(ctx, l.table(tableName), upkeep.Options{}))
		return maps.Equal(l.table(tableName).Tags(), config{"long": "now"})
	})
	warning, err := icebergtarget.New(l.catalog, icebergtarget.Options{}).TagWarning(ctx, replica.Name{Namespace: "shop", Table: "fruit"})
	if err != nil || !strings.Contains(warning, "expires no snapshots") {
		t.Errorf("the warning is %q, with the error %v", warning, err)
	}
}

func TestCommitsShareCredentialsAndConnections(t *testing.T) {
	withoutAWSCredentials(t)
	var credentialRequests atomic.Int32
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		credentialRequests.Add(1)
		_, _ = io.WriteString(w, `{"AccessKeyId":"id","SecretAccessKey":"secret","Token":"t","Expiration":"2100-01-01T00:00:00Z"}`)
	}))
	defer agent.Close()
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.URL)

	l, server := newFakeS3Lake(t)
	delete(l.config, "iceberg.catalog.s3.access-key-id")
	delete(l.config, "iceberg.catalog.s3.secret-access-key")
	var mu sync.Mutex
	connections := map[string]bool{}
	server.onRequests(http.MethodPut, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		mu.Lock()
		connections[r.RemoteAddr] = true
		mu.Unlock()
		next.ServeHTTP(w, r)
	})

	const commits = 20
	task := l.start()
	for _, r := range numbers(0, commits) {
		task.commit(r)
	}

	mu.Lock()
	defer mu.Unlock()
	if credentialRequests.Load() != 1 || len(connections) > commits/2 {
		t.Errorf("%d commits took %d requests for credentials and %d connections", commits, credentialRequests.Load(), len(connections))
	}
}

func TestNamesCanBePutInLowerCaseForTrino(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.lower-case-names": "true"})

	l.start().commit(fruit.insert(1, "kiwi").in("Shop.Fruit"))

	l.wantRowsIn("shop.fruit", "1|kiwi")
	name := icebergtarget.New(l.catalog, icebergtarget.Options{LowersNames: true}).TableName(replica.Name{Namespace: "Shop", Table: "Fruit"})
	if name.String() != "shop.fruit" {
		t.Errorf("the replica is called %s", name)
	}
}

const someUUID = "f79c3e09-677c-4bbd-a479-3f349cb785e7"

// writeUUIDsAndTimes commits rows whose UUIDs are all the same, so that a dictionary would pay off.
func (l *lake) writeUUIDsAndTimes() {
	source := newSource(1, "id", integer, "u", named(connectapi.TypeString, "io.debezium.data.Uuid"),
		"t", named(connectapi.TypeInt64, "io.debezium.time.MicroTime"))
	task := l.start()
	for id := range 100 {
		task.write(source.insert(id, someUUID, 5).at(0, int64(id), 0))
	}
	task.commit()
}

func TestUUIDsAreWrittenWithoutADictionary(t *testing.T) {
	l := newLake(t, nil)

	l.writeUUIDsAndTimes()

	opened := must1(l.table(tableName).OpenOwnFile(l.dataFiles()[0]))
	defer opened.Close()
	group := must1(file.NewParquetReader(bytes.NewReader(must1(io.ReadAll(opened))))).MetaData().RowGroup(0)
	if must1(group.ColumnChunk(1)).HasDictionaryPage() || !must1(group.ColumnChunk(2)).HasDictionaryPage() {
		t.Error("want no dictionary for the UUIDs, and one for the times")
	}
}

func TestSparkReadsUUIDsAndTimesAsMicroseconds(t *testing.T) {
	tier.In(t, tier.Oracle)
	read := func(timeType string) ([]string, error) {
		l := newLake(t, config{"iceberg.tables.time-type": timeType})
		l.writeUUIDsAndTimes()
		return testenv.Spark(t, l.table(tableName).Location(), "concat_ws('|', u, t)")
	}

	_, err := read("time")
	wantError(t, err, "Spark does not support time")

	if got, err := read("micros"); err != nil || !slices.Equal(got, slices.Repeat([]string{someUUID + "|5"}, 100)) {
		t.Errorf("Spark reads %q: %v", got, err)
	}
}
