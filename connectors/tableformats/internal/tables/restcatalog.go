package tables

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"
)

// restCatalog is a REST catalog whose requests are not signed. The library fixes the headers of a session when it opens it, so
// a request that is refused for one of those is repeated once in a new session:
//
//   - The library keeps a token until it expires. But Polaris, for example, forgets its tokens when it restarts.
//   - The library asks for the store's credentials with each request. Polaris refuses that if its store has no STS.
type restCatalog struct {
	name       string
	properties iceberg.Properties

	renewing sync.Mutex
	session  atomic.Pointer[restSession]
}

type restSession struct {
	fullHistory
	omitsDelegation bool
}

// fullHistory is a REST catalog that loads all snapshots of a table. The user or the server can set snapshot-loading-mode=refs, with
// which a load would have only the heads of branches and tags. No snapshot would expire then, and the files of the others would
// pass for orphans.
type fullHistory struct{ *rest.Catalog }

func (c fullHistory) LoadTable(ctx context.Context, id table.Identifier) (*table.Table, error) {
	return c.LoadTableWithFullSnapshotHistory(ctx, id)
}

func openREST(ctx context.Context, name string, properties iceberg.Properties) (*restCatalog, error) {
	properties["type"] = REST
	c := &restCatalog{name: name, properties: properties}
	return c, c.open(ctx, false)
}

func (c *restCatalog) open(ctx context.Context, omitsDelegation bool) error {
	var opened catalog.Catalog
	var err error
	if omitsDelegation { // no property can do that
		options := append(firstRequestOptions(c.properties), rest.WithTransportFactory(newTransportWithoutDelegation))
		opened, err = rest.NewCatalog(ctx, c.name, c.properties["uri"], options...)
	} else {
		opened, err = catalog.Load(ctx, c.name, c.properties)
	}

	if err == nil {
		c.session.Store(&restSession{fullHistory{opened.(*rest.Catalog)}, omitsDelegation})
	}
	return err
}

// firstRequestOptions returns the properties as options. The library reads the additional ones only after its first request.
func firstRequestOptions(p iceberg.Properties) []rest.Option {
	others := maps.Clone(p)
	delete(others, "uri")
	options := []rest.Option{
		rest.WithAdditionalProps(others), rest.WithWarehouseLocation(p["warehouse"]),
		rest.WithOAuthToken(p["token"]), rest.WithCredential(p["credential"]),
		rest.WithScope(p["scope"]), rest.WithAudience(p["audience"]), rest.WithResource(p["resource"]),
	}

	if address, err := url.Parse(cmp.Or(p["oauth2-server-uri"], p["rest.authorization-url"])); err == nil && address.Host != "" {
		options = append(options, rest.WithAuthURI(address))
	}
	if strings.EqualFold(p["rest.tls.skip-verify"], "true") {
		options = append(options, rest.WithTLSConfig(&tls.Config{InsecureSkipVerify: true}))
	}
	return options
}

// withoutDelegation is a transport that asks for no credentials of the store.
type withoutDelegation struct{ *http.Transport }

func newTransportWithoutDelegation(config *tls.Config) (_ http.RoundTripper, closeIdle func()) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}
	return withoutDelegation{transport}, transport.CloseIdleConnections
}

func (t withoutDelegation) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("X-Iceberg-Access-Delegation")
	return t.Transport.RoundTrip(r)
}

// call makes a request, and repeats it if another session may get past its error.
func (c *restCatalog) call(ctx context.Context, request func(fullHistory) error) error {
	used := c.session.Load()
	err := request(used.fullHistory)

	needsOmission := !used.omitsDelegation && refusesDelegation(err)
	needsToken := refusesToken(err) && c.properties["credential"] != "" && c.properties["token"] == ""
	if !needsOmission && !needsToken {
		return err
	}

	if err := c.renew(ctx, used, needsOmission || used.omitsDelegation); err != nil {
		return err
	}
	return request(c.session.Load().fullHistory)
}

// renew replaces a session, unless another request has done that meanwhile.
func (c *restCatalog) renew(ctx context.Context, used *restSession, omitsDelegation bool) error {
	c.renewing.Lock()
	defer c.renewing.Unlock()

	present := c.session.Load()
	if present != used && (present.omitsDelegation || !omitsDelegation) {
		return nil
	}
	if err := c.open(ctx, omitsDelegation); err != nil {
		return err
	}
	return present.Close() // which closes only idle connections
}

func (c *restCatalog) Close() error { return c.session.Load().Close() }

func (c *restCatalog) LoadTable(ctx context.Context, id table.Identifier) (loaded *table.Table, err error) {
	err = c.call(ctx, func(s fullHistory) (err error) {
		loaded, err = s.LoadTable(ctx, id)
		return err
	})
	return loaded, err
}

func (c *restCatalog) CommitTable(
	ctx context.Context, id table.Identifier, requirements []table.Requirement, updates []table.Update,
) (metadata table.Metadata, location string, err error) {
	err = c.call(ctx, func(s fullHistory) (err error) {
		metadata, location, err = s.CommitTable(ctx, id, requirements, updates)
		return err
	})
	return metadata, location, err
}

func (c *restCatalog) CreateTable(
	ctx context.Context, id table.Identifier, schema *iceberg.Schema, options ...catalog.CreateTableOpt,
) (created *table.Table, err error) {
	mayBeCreated := false // Polaris creates the table before it finds that it has no credentials
	err = c.call(ctx, func(s fullHistory) (err error) {
		if created, err = s.CreateTable(ctx, id, schema, options...); mayBeCreated && errors.Is(err, catalog.ErrTableAlreadyExists) {
			created, err = s.LoadTable(ctx, id)
		}
		mayBeCreated = refusesDelegation(err)
		return err
	})
	return created, err
}

func (c *restCatalog) DropTable(ctx context.Context, id table.Identifier) error {
	return c.call(ctx, func(s fullHistory) error { return s.DropTable(ctx, id) })
}

func (c *restCatalog) PurgeTable(ctx context.Context, id table.Identifier) error {
	return c.call(ctx, func(s fullHistory) error { return s.PurgeTable(ctx, id) })
}

func (c *restCatalog) RenameTable(ctx context.Context, from, to table.Identifier) (renamed *table.Table, err error) {
	err = c.call(ctx, func(s fullHistory) (err error) {
		renamed, err = s.RenameTable(ctx, from, to)
		return err
	})
	return renamed, err
}

// ListTables uses the session of the last request. Its only caller has just listed the namespaces.
func (c *restCatalog) ListTables(ctx context.Context, namespace table.Identifier) iter.Seq2[table.Identifier, error] {
	return c.session.Load().ListTables(ctx, namespace)
}

func (c *restCatalog) CreateNamespace(ctx context.Context, namespace table.Identifier, properties iceberg.Properties) error {
	return c.call(ctx, func(s fullHistory) error { return s.CreateNamespace(ctx, namespace, properties) })
}

func (c *restCatalog) LoadNamespaceProperties(ctx context.Context, namespace table.Identifier) (p iceberg.Properties, err error) {
	err = c.call(ctx, func(s fullHistory) (err error) {
		p, err = s.LoadNamespaceProperties(ctx, namespace)
		return err
	})
	return p, err
}

func (c *restCatalog) ListNamespaces(ctx context.Context, parent table.Identifier) (children []table.Identifier, err error) {
	err = c.call(ctx, func(s fullHistory) (err error) {
		children, err = s.ListNamespaces(ctx, parent)
		return err
	})
	return children, err
}
