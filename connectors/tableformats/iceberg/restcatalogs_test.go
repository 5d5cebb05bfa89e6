package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/s3policy"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// The tests in this file have a stand-in respond as Polaris and Lakekeeper do.

// newLakeWithTableConfig returns a stand-in for a REST catalog that sends settings with its table, and a lake in it.
func newLakeWithTableConfig(t *testing.T, tableConfig config) (*awsCatalog, *lake) {
	service := newAWSCatalog(t, "lake", "lake")
	service.namespaceLocation, service.tableConfig = "s3://lake/shop.db", tableConfig
	return service, newLake(t, service.config)
}

func TestOnlyALastingRefusalOfARenameLeadsToACopy(t *testing.T) {
	service, l := newLakeWithTableConfig(t, nil)
	const copied, retried, failed = "copied", "retried", "failed"

	for status, want := range map[int]string{
		400: copied, 403: copied, 405: copied, 406: copied, 501: copied,
		408: retried, 419: retried, 429: retried, 500: retried, 503: retried,
		401: failed, 409: failed,
	} {
		for _, body := range []string{"", `{"error":{"message":"no"}}`, "<html>a proxy's page"} {
			service.server.onRequests(http.MethodPost, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				w.WriteHeader(status)
				fmt.Fprint(w, body)
			})

			err := l.catalog.Rename(t.Context(), tableName, "shop.other")

			got := failed
			if errors.Is(err, tables.ErrUnsupported) {
				got = copied
			} else if tables.IsTransient(err) {
				got = retried
			}
			if err == nil || got != want {
				t.Errorf("after %d %q the table is %s, want %s: %v", status, body, got, want, err)
			}
		}
	}
}

// onlyHeads makes a stand-in send a configuration, and leave out earlier snapshots if a load asks for that.
func (c *awsCatalog) onlyHeads(configuration string) {
	c.server.fault.Store(new(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		switch {
		case r.URL.Path == "/v1/config":
			fmt.Fprint(w, configuration)
		case r.URL.Query().Get("snapshots") == "refs":
			c.mu.Lock()
			defer c.mu.Unlock()
			var metadata map[string]any
			_ = json.Unmarshal(must1(json.Marshal(c.metadata)), &metadata)
			metadata["snapshots"], metadata["snapshot-log"] = []any{c.metadata.CurrentSnapshot()}, nil
			metadata["current-snapshot-id"], metadata["refs"] = c.metadata.CurrentSnapshot().SnapshotID, maps.Collect(c.metadata.Refs())
			_ = json.NewEncoder(w).Encode(map[string]any{"metadata-location": c.metadataLocation(), "metadata": metadata})
		default:
			return false
		}
		return true
	}))
}

func TestUpkeepSeesAllSnapshotsWhateverTheLoadingMode(t *testing.T) {
	const refs = `{"snapshot-loading-mode": "refs"}`
	for name, c := range map[string]struct {
		configuration string
		settings      config
	}{
		"the server's default":  {`{"defaults": ` + refs + `}`, nil},
		"the server's override": {`{"overrides": ` + refs + `}`, nil},
		"the user's setting":    {`{}`, config{"iceberg.catalog.snapshot-loading-mode": "refs"}},
		"a catalog that takes unsigned requests": {`{"overrides": ` + refs + `}`, config{
			"iceberg.catalog.rest.sigv4-enabled":   "false",
			"iceberg.catalog.header.Authorization": "AWS4-HMAC-SHA256 Credential=key/day/region/service", // which the stand-in wants
		}},
	} {
		t.Run(name, func(t *testing.T) {
			service, l := newLakeWithTableConfig(t, nil)
			task := l.start()
			for i := range int64(3) {
				task.commit(numbers(i, i+1)...)
			}
			service.onlyHeads(c.configuration)
			maps.Copy(l.config, c.settings)
			l = l.reopened()

			orphans, err := upkeep.RemoveOrphans(t.Context(), l.table(tableName), time.Nanosecond)
			must(t, err)
			must(t, l.table(tableName).Alter(t.Context(), nil, config{"history.expire.max-snapshot-age-ms": "0"}))
			expired, err := upkeep.ExpireSnapshots(t.Context(), l.table(tableName))

			if orphans != 0 || expired != 2 || err != nil {
				t.Errorf("%d files have gone as orphans, and %d snapshots have expired, want 0 and 2: %v", orphans, expired, err)
			}
		})
	}
}

func TestFilesAreEncryptedAsTheCatalogSays(t *testing.T) {
	const key = "arn:aws:kms:eu-west-1:123456789012:key/lake"
	for kind, want := range map[string]string{"kms": "aws:kms " + key, "dsse-kms": "aws:kms:dsse " + key, "s3": "AES256 "} {
		service, l := newLakeWithTableConfig(t, config{"s3.sse.type": kind, "s3.sse.key": key})
		var uploads atomic.Int32
		service.store.onRequests(http.MethodPut, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			const header = "X-Amz-Server-Side-Encryption"
			if got := r.Header.Get(header) + " " + r.Header.Get(header+"-Aws-Kms-Key-Id"); got != want {
				t.Errorf("%s is uploaded with the encryption %q, want %q", r.URL.Path, got, want)
			}
			uploads.Add(1)
			next.ServeHTTP(w, r)
		})

		l.start().commit(fruit.insert(1, "kiwi"))

		if uploads.Load() == 0 {
			t.Error("nothing was uploaded")
		}
	}
}

func TestFilesOfARESTCatalogAreEncryptedAsTheUserSays(t *testing.T) {
	service, l := newLakeWithTableConfig(t, nil)
	service.store.onRequests(http.MethodPut, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		s3policy.DemandEncryption(store, "AES256", "").ServeHTTP(w, r)
	})

	l.start(config{"iceberg.catalog.s3.sse.type": "AES256"}).commit(fruit.insert(1, "kiwi"))

	if rows := l.contents().Rows(); rows != 1 {
		t.Errorf("the table has %d rows, want 1", rows)
	}
}

func TestAnUnknownEncryptionIsRefused(t *testing.T) {
	_, l := newLakeWithTableConfig(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	must(t, l.table(tableName).Alter(t.Context(), nil, config{"s3.sse.type": "rot13"}))

	_, err := l.table(tableName).Contents(t.Context())

	wantError(t, err, `s3.sse.type="rot13"`)
}

func TestRemoteSigningMattersOnlyWithoutCredentials(t *testing.T) {
	_, l := newLakeWithTableConfig(t, config{"s3.remote-signing-enabled": "true"})

	l.start().commit(fruit.insert(1, "kiwi"))
	if rows := l.contents().Rows(); rows != 1 {
		t.Errorf("the table has %d rows", rows)
	}

	for _, key := range []string{"access-key-id", "secret-access-key"} {
		l.config["iceberg.catalog.rest."+key] = "catalog"
		delete(l.config, "iceberg.catalog.s3."+key)
	}
	_, err := l.reopened().table(tableName).Contents(t.Context())
	wantError(t, err, "remote signing", "iceberg.catalog.s3.access-key-id")
}

func TestATableOutlastsTheCredentialsThatCameWithIt(t *testing.T) {
	service, l := newLakeWithTableConfig(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	service.server.fault.Store(new(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		const table = "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"
		isConfig := r.URL.Path == "/v1/config"
		if isConfig {
			fmt.Fprintf(w, `{"defaults":{},"overrides":{},"endpoints":[%q,%q]}`, table, table+"/credentials")
		}
		return isConfig
	}))
	var validKey atomic.Value
	validKey.Store("first")
	service.mu.Lock()
	service.vended = func() config {
		return config{
			"s3.access-key-id":               validKey.Load().(string),
			"s3.secret-access-key":           "secret",
			"s3.session-token-expires-at-ms": fmt.Sprint(time.Now().Add(-time.Second).UnixMilli()),
		}
	}
	service.mu.Unlock()
	service.store.fault.Store(new(func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		isExpired := !strings.Contains(r.Header.Get("Authorization"), "Credential="+validKey.Load().(string))
		if isExpired {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, "<Error><Code>ExpiredToken</Code></Error>")
		}
		return isExpired
	}))
	const size = 3 << 20 // so that reading it takes several requests
	write := func(w io.Writer) error {
		_, err := w.Write(make([]byte, size))
		return err
	}
	loaded := l.reopened().table(tableName)
	opened := must1(loaded.OpenOwnFile(must1(loaded.WriteOwnFile(".test", write))))
	defer opened.Close()

	validKey.Store("second")
	content, readErr := io.ReadAll(opened)
	_, writeErr := loaded.WriteOwnFile(".test", write)

	if len(content) != size || readErr != nil || writeErr != nil {
		t.Errorf("reading has given %d bytes and %v, and writing %v", len(content), readErr, writeErr)
	}
}

func TestATableIsDroppedWithoutItsFilesIfPolarisForbidsPurging(t *testing.T) {
	service, l := newLakeWithTableConfig(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	service.server.onRequests(http.MethodDelete, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Get("purgeRequested") != "true" {
			next.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"error":{"message":"Unable to purge entity: fruit","type":"ForbiddenException","code":403}}`)
	})

	must(t, l.catalog.Drop(t.Context(), tableName))

	if _, err := l.catalog.Load(t.Context(), tableName, "main"); !errors.Is(err, tables.ErrNoSuchTable) {
		t.Errorf("loading the dropped table: %v", err)
	}
}

func TestTheErrorForAnInvalidScopeNamesTheScopeOfPolaris(t *testing.T) {
	polaris := newFaultyServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method == http.MethodGet:
			fmt.Fprint(w, `{"defaults":{},"overrides":{}}`)
		case strings.HasPrefix(r.FormValue("scope"), "PRINCIPAL_ROLE:"):
			fmt.Fprint(w, `{"access_token":"t","token_type":"bearer"}`)
		default:
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error":"invalid_scope"}`)
		}
	}))
	o := tables.Options{Kind: tables.REST, Name: "lake", Properties: config{"uri": polaris.URL, "credential": "a:b"}}

	_, err := tables.Open(t.Context(), o)
	wantError(t, err, "invalid_scope", "iceberg.catalog.scope", "PRINCIPAL_ROLE:ALL")

	o.Properties["scope"] = "PRINCIPAL_ROLE:ALL"
	must(t, must1(tables.Open(t.Context(), o)).Close())
}

// Iceberg's Java library before 1.9 takes only one id in an update.
func TestSnapshotsAreRemovedWithOneUpdateEach(t *testing.T) {
	l, server := newRESTLake(t)
	severalIDs := regexp.MustCompile(`"snapshot-ids":\[\d+,`)
	server.onRequests(http.MethodPost, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		body := must1(io.ReadAll(r.Body))
		if severalIDs.Match(body) {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	})
	fill(l.start(), 12)
	s := tables.Selection{
		Layout:    rows.NewLayout(l.table(tableName).Schema()),
		Selects:   func(row rows.Row, _ bool) bool { return rows.Int(row.Field(0)) == 7 },
		IsOutside: func(int, any, any) bool { return false },
	}

	must(t, upkeep.RewriteWithout(t.Context(), l.table(tableName), s))
	must(t, l.table(tableName).Purge(t.Context(), s))
	if count := len(l.table(tableName).Metadata().Snapshots()); count != 3 {
		t.Errorf("the purge has left %d snapshots, want its own and the two before the row", count)
	}

	must(t, l.table(tableName).Alter(t.Context(), nil, config{"history.expire.max-snapshot-age-ms": "0"}))
	testenv.Eventually(t, time.Minute, "all snapshots but the last expire", func() bool {
		_, err := upkeep.ExpireSnapshots(t.Context(), l.table(tableName))
		must(t, err)
		return len(l.table(tableName).Metadata().Snapshots()) == 1
	})
}
