package iceberg

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// polarisFront puts the logins of Polaris before a stand-in for a catalog.
type polarisFront struct {
	tokens        atomic.Int32 // that it has given out; only the last one is valid
	isRestarted   atomic.Bool  // it has forgotten that one too
	refusalStatus int
	lacksSTS      bool
	hasTable      atomic.Bool
	refusals      atomic.Int32
}

func (p *polarisFront) newLake(t *testing.T) *lake {
	service := newAWSCatalog(t, "lake", "lake")
	service.chosenLocation = "s3://lake/fruit"
	service.server.fault.Store(new(p.intercept))
	delete(service.config, "iceberg.catalog.rest.sigv4-enabled")
	service.config["iceberg.catalog.credential"] = "client:secret"
	return newLake(t, service.config)
}

func (p *polarisFront) intercept(w http.ResponseWriter, r *http.Request, next http.Handler) (isHandled bool) {
	refuse := func(status int, message string) {
		p.refusals.Add(1)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error": {"message": %q, "code": %d}}`, message, status)
	}

	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=key/day/region/service") // which the stand-in wants
	isCreation := r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/tables")
	_, asksForCredentials := r.Header["X-Iceberg-Access-Delegation"]
	switch {
	case r.URL.Path == "/v1/oauth/tokens":
		_, _ = io.Copy(io.Discard, r.Body)
		p.isRestarted.Store(false)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "%d", "token_type": "bearer", "expires_in": 3600}`, p.tokens.Add(1))
	case p.isRestarted.Load() && p.refusalStatus != 0:
		refuse(p.refusalStatus, "the token is not valid")
	case isCreation && p.hasTable.Swap(true):
		refuse(http.StatusConflict, "the table exists")
	case p.lacksSTS && asksForCredentials && strings.Contains(r.URL.Path, "/tables") && p.hasTable.Load():
		if isCreation {
			next.ServeHTTP(httptest.NewRecorder(), r)
		}
		refuse(http.StatusBadRequest, "Credential vending was requested for table shop.fruit, but no credentials are available")
	default:
		return false
	}
	return true
}

func TestATokenThatTheCatalogHasForgottenIsReplaced(t *testing.T) {
	for _, status := range []int{http.StatusUnauthorized, 419} {
		polaris := &polarisFront{refusalStatus: status}
		l := polaris.newLake(t)
		task := l.start()
		task.commit(numbers(0, 1)...)

		polaris.isRestarted.Store(true)
		task.commit(numbers(1, 2)...)

		if rows, refusals := l.contents().Rows(), polaris.refusals.Load(); rows != 2 || refusals != 1 {
			t.Errorf("after %d refusals with %d, the table has %d rows", refusals, status, rows)
		}
	}
}

func TestARefusedRequestIsRepeatedOnlyOnce(t *testing.T) {
	polaris := &polarisFront{}
	service := newAWSCatalog(t, "lake", "lake")
	var requests atomic.Int32
	service.server.fault.Store(new(func(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
		if !strings.Contains(r.URL.Path, "/tables") {
			return polaris.intercept(w, r, next)
		}
		requests.Add(1)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}))
	delete(service.config, "iceberg.catalog.rest.sigv4-enabled")
	service.config["iceberg.catalog.credential"] = "client:secret"

	_, err := newLake(t, service.config).catalog.Load(t.Context(), tableName, "main")

	if !tables.IsRefusal(err) || requests.Load() != 2 {
		t.Errorf("%d requests have ended with: %v", requests.Load(), err)
	}
}

func TestACatalogWithoutSTSIsAskedForCredentialsOnlyOnce(t *testing.T) {
	polaris := &polarisFront{lacksSTS: true, refusalStatus: http.StatusUnauthorized}
	l := polaris.newLake(t)
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "n", Type: iceberg.PrimitiveTypes.Int64})
	must(t, l.reopened().catalog.CreateNew(t.Context(), tableName, tables.Definition{Schema: schema, Order: table.UnsortedSortOrder}))
	task := l.start()

	task.commit(numbers(0, 1)...)
	before := polaris.refusals.Load()
	task.commit(numbers(1, 2)...)
	polaris.isRestarted.Store(true)
	task.commit(numbers(2, 3)...)

	if later := polaris.refusals.Load() - before; before == 0 || later != 1 {
		t.Errorf("the first commit has met %d refusals, and the others %d, of which one is for the token", before, later)
	}
	if rows := l.contents().Rows(); rows != 3 {
		t.Errorf("the table has %d rows", rows)
	}
}
