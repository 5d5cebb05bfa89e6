package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/topology"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/internal/settingname"
)

// Version is the version of the connectors.
const Version = "1.0.0"

// OwnPrefix begins the names of the collections that the sink keeps for itself.
const OwnPrefix = "penstock_"

// Address holds the settings for connecting to a MongoDB deployment.
type Address struct {
	Setting        string // that has the URI, for errors
	URI            string
	User, Password string      // if User is set, they replace those of the URI
	AuthSource     string      // the user's database, unless the URI names one
	TLS            *tls.Config // nil: as the URI says
	Tunnel         dial.SSHConfig
}

// tunnelDialer lets the driver reach each member of a deployment through a tunnel.
type tunnelDialer struct{ tunnel dial.SSHConfig }

func (d tunnelDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return d.tunnel.Dial(ctx, network, address)
}

// Connect returns a client. It does not wait for a connection.
func (a Address) Connect() (*mongo.Client, error) {
	const selectionTimeout = 10 * time.Second // after which the status shows that the server is away

	if err := a.Tunnel.CheckSSH(); err != nil {
		return nil, err
	}

	o := options.Client().SetAppName("penstock").SetServerSelectionTimeout(selectionTimeout).ApplyURI(a.withUser())
	if a.TLS != nil {
		o.SetTLSConfig(a.TLS)
	}
	if a.Tunnel.HasTunnel() {
		o.SetDialer(tunnelDialer{a.Tunnel})
	}
	client, err := mongo.Connect(o)
	switch {
	case err == nil:
		return client, nil
	case strings.Contains(err.Error(), "lookup "):
		return nil, connectapi.ConfigError(a.Setting, connectapi.NotConnectedError(errors.New("the SRV record of its host can't be found")))
	}

	// The driver's error may have parts of the password.
	return nil, connectapi.ConfigErrorf(a.Setting, "%s must be like mongodb://user:password@host:27017/?replicaSet=rs0, with valid "+
		"options and readable files. Percent-encode special characters in the password", settingname.Of(a.Setting))
}

func (a Address) withUser() string {
	scheme, rest, isURL := strings.Cut(a.URI, "://")
	if a.User == "" || !isURL {
		return a.URI
	}

	rest, query, _ := strings.Cut(rest, "?")
	hosts, database, _ := strings.Cut(rest[strings.LastIndexByte(rest, '@')+1:], "/")
	if a.AuthSource != "" {
		database = url.PathEscape(a.AuthSource)
	}
	escape := func(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }
	user := escape(a.User)
	if a.Password != "" {
		user += ":" + escape(a.Password)
	}
	return scheme + "://" + user + "@" + hosts + "/" + database + "?" + query
}

// Validate connects, and runs a check. It reports all errors at the setting with the URI, unless they name their own.
func (a Address) Validate(ctx context.Context, check func(context.Context, *mongo.Client) error) error {
	const timeout = 8 * time.Second
	client, err := a.Connect()
	if err != nil {
		return err
	}
	defer Disconnect(client)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// The driver would only say after some seconds that it has found no server.
	if failure, hasFailed := errors.AsType[*dial.Error](a.Tunnel.OpenTunnel(ctx)); hasFailed {
		return failure.Blame(failure)
	}

	switch err := Classify(check(ctx, client)); {
	case err == nil, connectapi.KindOf(err) == connectapi.Config:
		return err
	case connectapi.KindOf(err) == connectapi.Transient:
		return connectapi.ConfigError(a.Setting, connectapi.NotConnectedError(err))
	default:
		return connectapi.ConfigError(a.Setting, err)
	}
}

// Disconnect closes a client. It waits only briefly for a server that is away, whose sessions expire by themselves.
func Disconnect(client *mongo.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = client.Disconnect(ctx)
}

// Codes of the server's errors.
const (
	Unauthorized = 13
	DuplicateKey = 11000
)

// passingCodes are those of a shutdown, an election, a lost cursor, a slow replica and a full disk.
var passingCodes = []int{6, 7, 43, 50, 64, 89, 91, 133, 134, 175, 189, 237, 262, 9001, 10107, 11600, 11601, 11602, 13435, 13436, 14031}

// clusterCodes are those of a migration, of stale routing, of a lock and of a server under pressure. mongos reports them for single
// writes, which succeed when they are tried again.
var clusterCodes = []int{24, 46, 63, 70, 71, 82, 83, 90, 112, 117, 150, 202, 215, 216, 246, 249, 250, 13388}

// contentCodes are those of a document or an update that the server refuses whenever it is sent.
var contentCodes = []int{
	2, 9, 10, 14, 15, 16, 20, 21, 22, 28, 29, 30, 34, 40, 52, 53, 54, 55, 56, 57, 61, 66, 72, 111, 116, 121, 171, 201, 241,
}

// IsOfContent reports whether the code of a write error blames the document, and not the server or the cluster. The codes from
// 10000 on mostly have no names, and each stands for one check of a value, such as that of a GeoJSON polygon. Callers rule out
// the few others with [Classify].
func IsOfContent(code int) bool {
	const firstUnnamed, quotaExceeded = 10_000, 12501
	return slices.Contains(contentCodes, code) || code >= firstUnnamed && code != quotaExceeded
}

// HasCode reports whether an error is a response of the server with one of some codes.
func HasCode(err error, codes ...int) bool {
	response, isResponse := errors.AsType[mongo.ServerError](err)
	return isResponse && slices.ContainsFunc(codes, response.HasErrorCode)
}

func hasClusterFault(err error) bool {
	_, isOfWrites := errors.AsType[mongo.BulkWriteException](err)
	_, isOfWrite := errors.AsType[mongo.WriteException](err)
	return (isOfWrites || isOfWrite) && HasCode(err, clusterCodes...)
}

// IsOverload reports whether the server has rejected an operation to shed load. Such errors have several codes, but one label.
func IsOverload(err error) bool {
	labeled, hasLabels := errors.AsType[mongo.LabeledError](err)
	return hasLabels && labeled.HasErrorLabel(driver.ErrSystemOverloadedError)
}

// FindsNoServer reports whether an error says that the client has found no server for a request in time.
func FindsNoServer(err error) bool {
	_, isUnselected := errors.AsType[topology.ServerSelectionError](err)
	return isUnselected
}

// poolError is that of a pool of connections which was cleared after a failure.
type poolError interface {
	error
	driver.RetryablePoolError
}

// Classify marks the errors after which another attempt may succeed, and adds the remedy to those of a login.
func Classify(err error) error {
	_, isOfConnection := errors.AsType[topology.ConnectionError](err)
	_, isOfPool := errors.AsType[poolError](err)

	switch {
	case err == nil || connectapi.KindOf(err) != connectapi.System:
		return err
	case strings.Contains(err.Error(), "AuthenticationFailed"): // the handshake's error has no code
		return fmt.Errorf("MongoDB refuses the login; check the user, the password and authSource: %w", err)
	case HasCode(err, Unauthorized):
		return fmt.Errorf("the user lacks a privilege; a source needs the role read, and a sink readWrite: %w", err)
	case FindsNoServer(err), isOfConnection, isOfPool, mongo.IsNetworkError(err), mongo.IsTimeout(err),
		errors.Is(err, mongo.ErrClientDisconnected), HasCode(err, passingCodes...), hasClusterFault(err), IsOverload(err):
		return connectapi.Retry(fmt.Errorf("MongoDB is unreachable or busy: %w", err), 0)
	}
	return err
}

// Endpoints returns how a pipeline configures a connector. uri names the setting for the URL without its user and its database.
func Endpoints(uri string, settings map[string]string) (endpoints []connectapi.Endpoint) {
	for _, form := range [][2]string{{"mongodb", "{host}:{port|27017}"}, {"mongodb+srv", "{host}"}} {
		e := connectapi.Endpoint{
			Schemes:  form[:1],
			Example:  form[0] + "://user:password@db.example.com/shop",
			Needs:    []string{"host", "database"},
			Settings: maps.Clone(settings),
		}
		e.Settings[uri] = form[0] + "://" + form[1] + "/?{query}"
		endpoints = append(endpoints, e)
	}
	return endpoints
}
