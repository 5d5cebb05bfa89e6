package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/internal/settingname"
)

// Version is the version of the connectors.
const Version = "1.0.0"

const validationTimeout = 8 * time.Second

// The client logs errors that it also returns.
func init() { logging.Disable() }

// Connection has the settings with which both connectors reach the server.
type Connection struct {
	URI       connectapi.Password `connect:"redis.uri,default=,importance=high,affects=connection" doc:"redis://user:password@host:port/database, or rediss:// for TLS. It takes the place of host, port and database."`
	Host      string              `connect:"redis.host,default=localhost,importance=high,affects=connection" doc:"Host of the server."`
	Port      int32               `connect:"redis.port,default=6379,min=1,max=65535,affects=connection" doc:"Port of the server."`
	Database  int32               `connect:"redis.database,default=0,min=0,importance=low,affects=connection" doc:"Number of the database."`
	Username  string              `connect:"redis.username,default=,affects=connection" doc:"User of the server's ACLs."`
	Password  connectapi.Password `connect:"redis.password,default=,affects=connection" doc:"Password of that user."`
	IsCluster bool                `connect:"redis.cluster,default=false,affects=connection" doc:"Whether the server is a node of a Redis Cluster."`
	Timeout   int64               `connect:"redis.timeout,default=60,min=1,max=86400,importance=low" doc:"Seconds that a response may take."`

	UsesTLS     bool                `connect:"redis.tls,default=false,affects=connection" doc:"Whether connections are encrypted."`
	IsInsecure  bool                `connect:"redis.insecure,default=false,importance=low,affects=connection" doc:"Whether any certificate of the server is accepted."`
	Authorities string              `connect:"redis.cacert,default=,importance=low,affects=connection" doc:"File with the trusted authorities; default: those of the system."`
	KeyFile     string              `connect:"redis.key.file,default=,importance=low,affects=connection" doc:"File with the client's key, for mTLS."`
	Certificate string              `connect:"redis.key.cert,default=,importance=low,affects=connection" doc:"PEM file with the client's certificate."`
	KeyPassword connectapi.Password `connect:"redis.key.password,default=,importance=low,affects=connection" doc:"Password of the client's key."`
}

var otherKeys = []connectapi.OtherKey{{Pattern: `redis\.pool`, Ignored: "a task pipelines its commands over one connection"}}

// addressKey returns the setting that names the server.
func (c Connection) addressKey() string {
	if c.URI != "" {
		return "redis.uri"
	}
	return "redis.host"
}

func (c Connection) options() (*goredis.Options, error) {
	o := &goredis.Options{Addr: net.JoinHostPort(strings.Trim(c.Host, "[]"), strconv.Itoa(int(c.Port))), DB: int(c.Database)}
	if c.URI != "" {
		var err error
		if o, err = goredis.ParseURL(string(c.URI)); err != nil || o.Network != "tcp" { // the error may have the password
			return nil, connectapi.ConfigErrorf("redis.uri", "redis.uri must be like redis://user:password@host:6379/0, or begin "+
				"with rediss://. Sentinel is not supported")
		}
		if o.Password == "" { // Java's client takes a single word for the password
			o.Username, o.Password = "", o.Username
		}
	}
	o.Username, o.Password = cmp.Or(c.Username, o.Username), cmp.Or(string(c.Password), o.Password)
	if !c.UsesTLS && o.TLSConfig == nil {
		return o, nil
	}

	stores := tlsconfig.Options{
		Authorities: []tlsconfig.Store{{Path: c.Authorities, Setting: "redis.cacert"}},
		Client:      tlsconfig.Store{Path: c.KeyFile, CertificatePath: c.Certificate, Password: c.KeyPassword, Setting: "redis.key.file"},
	}
	if c.IsInsecure {
		stores.Verify = tlsconfig.VerifyNone
	}
	var err error
	o.TLSConfig, err = tlsconfig.New(stores)
	return o, err
}

// newClient returns a client that has not connected yet. It never repeats a command, since the worker retries.
func (c Connection) newClient() (goredis.UniversalClient, error) {
	o, err := c.options()
	if err != nil {
		return nil, err
	}

	universal := &goredis.UniversalOptions{
		Addrs:                 []string{o.Addr},
		IsClusterMode:         c.IsCluster,
		DB:                    o.DB,
		Username:              o.Username,
		Password:              o.Password,
		TLSConfig:             o.TLSConfig,
		Protocol:              2,
		DisableIdentity:       true,
		MaxRetries:            -1,
		DialerRetries:         1,
		ReadTimeout:           time.Duration(c.Timeout) * time.Second,
		ContextTimeoutEnabled: true,
	}
	return goredis.NewUniversalClient(universal), nil
}

// validate connects, and runs further checks.
func (c Connection) validate(ctx context.Context, check func(context.Context, goredis.UniversalClient) error) error {
	client, err := c.newClient()
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, validationTimeout)
	defer cancel()

	switch err := classify(client.Ping(ctx).Err()); connectapi.KindOf(err) {
	case connectapi.Config:
		return err
	case connectapi.Transient:
		return connectapi.ConfigError(c.addressKey(), connectapi.NotConnectedError(err))
	default:
		if err != nil && !hasCode(err, "NOPERM") {
			return connectapi.ConfigError(c.addressKey(), err)
		}
	}
	return check(ctx, client)
}

// hasCode reports whether an error is a response of the server that begins with one of some words.
func hasCode(err error, codes ...string) bool {
	response, isResponse := errors.AsType[goredis.Error](err)
	return isResponse && slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(response.Error(), code) })
}

// classify gives an error of the client the kind that it has for a task.
func classify(err error) error {
	_, isOfNetwork := errors.AsType[net.Error](err)
	switch {
	case err == nil:
		return nil
	case hasCode(err, "WRONGPASS", "NOAUTH", "ERR AUTH", "ERR invalid password"):
		return connectapi.ConfigErrorf("redis.password", "the server refuses the login; check %s and %s: %w",
			settingname.Of("redis.username"), settingname.Of("redis.password"), err)
	case hasCode(err, "MOVED", "CROSSSLOT"):
		return connectapi.ConfigErrorf("redis.cluster", "the server is part of a cluster; set redis.cluster=true: %w", err)
	case hasCode(err, "OOM", "LOADING", "BUSY ", "READONLY", "MISCONF", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN", "NOREPLICAS",
		"ERR max number of clients"):
		return connectapi.Retry(fmt.Errorf("the server takes no commands now: %w", err), 0)
	case isOfNetwork, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, goredis.ErrPoolTimeout):
		return connectapi.Retry(fmt.Errorf("the server is unreachable: %w", err), 0)
	}
	return err
}

// leaveReplica makes the client close the connection on which a transaction has failed because the server is read-only. The
// client does that by itself only outside of transactions. Otherwise it would stay on a demoted primary after a failover by DNS.
// ownKey is one that the user may write.
func leaveReplica(ctx context.Context, session goredis.Cmdable, err error, ownKey string) {
	if hasCode(err, "READONLY") {
		pipe := session.Pipeline() // which has a pool of its own
		pipe.Del(ctx, ownKey+":absent")
		_, _ = pipe.Exec(ctx) // it is meant to fail, and deletes nothing otherwise
	}
}

// causeOf returns the error of a pipeline. For a transaction that the server has discarded, that is the reason.
func causeOf(commands []goredis.Cmder, err error) error {
	if hasCode(err, "EXECABORT") {
		for _, command := range commands {
			if cause := command.Err(); cause != nil && !hasCode(cause, "EXECABORT") {
				return cause
			}
		}
	}
	return err
}
