package source

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/mongo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

const uriKey = "mongodb.connection.string"

// Config is the configuration of the source.
type Config struct {
	URI        connectapi.Password `connect:"mongodb.connection.string,required,affects=connection" doc:"Connection string of a replica set, with any of its options."`
	User       string              `connect:"mongodb.user,default=,affects=connection" doc:"User, in place of one in the connection string."`
	Password   connectapi.Password `connect:"mongodb.password,default=,affects=connection" doc:"Password of that user."`
	AuthSource string              `connect:"mongodb.authsource,default=admin,importance=low,affects=connection" doc:"Database of that user."`

	UsesTLS            bool                `connect:"mongodb.ssl.enabled,default=false,affects=connection" doc:"Whether connections are encrypted with the following settings."`
	AllowsAnyHost      bool                `connect:"mongodb.ssl.invalid.hostname.allowed,default=false,importance=low,affects=connection" doc:"Whether the server's certificate may have another name."`
	TrustStore         string              `connect:"mongodb.ssl.truststore,default=,importance=low,affects=connection" doc:"PEM, JKS or PKCS12 file with the trusted authorities."`
	TrustStorePassword connectapi.Password `connect:"mongodb.ssl.truststore.password,default=,importance=low,affects=connection" doc:"Password of that file."`
	KeyStore           string              `connect:"mongodb.ssl.keystore,default=,importance=low,affects=connection" doc:"The same with the client's key and certificate."`
	KeyStorePassword   connectapi.Password `connect:"mongodb.ssl.keystore.password,default=,importance=low,affects=connection" doc:"Password of that file."`

	DatabaseInclude   string   `connect:"database.include.list,default=,selects,affects=rows" doc:"Regular expressions of the databases to capture."`
	DatabaseExclude   string   `connect:"database.exclude.list,default=,selects,affects=rows" doc:"Regular expressions of the databases not to capture."`
	CollectionInclude string   `connect:"collection.include.list,default=,selects,importance=high,affects=rows" doc:"Regular expressions of the collections to capture, as database.collection."`
	CollectionExclude string   `connect:"collection.exclude.list,default=,selects,affects=rows" doc:"Regular expressions of the collections not to capture."`
	ExcludedFields    []string `connect:"field.exclude.list,default=,selects,affects=columns" doc:"Fields not to send, as database.collection.field.nested. The first two parts may have * for any text."`

	Mode       string `connect:"capture.mode,default=change_streams_update_full,suggest=change_streams|change_streams_update_full|change_streams_with_pre_image|change_streams_update_full_with_pre_image,affects=values" doc:"With update_full, an update has the whole document in after. With pre_image, updates and deletes have before if the collection keeps pre-images."`
	UpdateType string `connect:"capture.mode.full.update.type,default=lookup,suggest=lookup|post_image,importance=low" doc:"With lookup, that document is read when the event is. With post_image it is as the update left it, if the collection keeps those."`
	Scope      string `connect:"capture.scope,default=deployment,suggest=deployment|database|collection,importance=low,affects=rows" doc:"What the change stream watches: deployment, database or collection. The user must be able to read all of that."`
	Target     string `connect:"capture.target,default=,importance=low,affects=rows" doc:"That database, or database.collection."`

	SnapshotMode string `connect:"snapshot.mode,default=initial,suggest=initial|when_needed|always|initial_only|no_data|never" doc:"When collections are read: initial, at the first start; when_needed, also when the oplog has lost the offset; always; initial_only, without streaming; or no_data."`
	MaxRetries   int    `connect:"errors.max.retries,default=-1,min=-1,importance=low" doc:"How often in a row the task connects again; -1: without end."`

	OnBadValue string `connect:"event.converting.failure.handling.mode,default=fail,suggest=fail|warn|skip,importance=low" doc:"Whether a string that is not valid UTF-8 fails the task, or is sent with U+FFFD."`

	Copy string `connect:"replica.copy,default=,group=Replica,importance=low" doc:"Makes the source read its tables once. Only penstock copy sets it."`

	dial.SSHConfig
	cdc.Config
}

// Source is the connector mongodb.
var Source = connectapi.Source[Config]{
	Info: connectapi.Info{
		Name:         "mongodb",
		Version:      server.Version,
		Doc:          "Captures the changes of MongoDB through a change stream, with Debezium's events and offsets.",
		Aliases:      []string{"io.debezium.connector.mongodb.MongoDbConnector", "MongoDbConnector"},
		Metrics:      cdc.Metrics,
		Capabilities: capabilities(),
		OtherKeys: slices.Concat([]connectapi.OtherKey{
			{
				Pattern: `field\.renames|cursor\.(pipeline|oversize\.handling\.mode)|snapshot\.collection\.filter\.overrides|filters\.match\.mode|` +
					`capture\.start\.op\.time|json\.serialization\.mode|mongodb\.authentication\.class|column\.(mask|truncate)\..*`,
				Refused: "this connector does not have it; remove it, or run Debezium's jar",
			},
			{Pattern: `mongodb\.ssl\.(key|trust)store\.type`, Ignored: "the content of a file decides its format"},
			{
				Pattern: `mongodb\.(poll\.interval|connect\.timeout|server\.selection\.timeout|socket\.timeout|heartbeat\.frequency)\.ms|` +
					`cursor\.max\.await\.time\.ms`,
				Ignored: "use the options of the connection string",
			},
		}, slices.DeleteFunc(slices.Clone(cdc.OtherKeys), func(k connectapi.OtherKey) bool { return k.Affects != "" })),
	},
	Validate:    validate,
	Open:        open,
	OpenScanner: openScanner,
}

func capabilities() *connectapi.Capabilities {
	c := connectapi.ChangeSourceCapabilities()
	c.YieldsToJar, c.LoadsRanges, c.KnowsOriginals = true, true, true
	c.URLSchemes = []string{"mongodb", "mongodb+srv"}
	c.Endpoints = server.Endpoints(uriKey, map[string]string{
		"mongodb.user":     "{user}",
		"mongodb.password": "{password}",
		"capture.scope":    "database",
		"capture.target":   "{database}",
	})
	c.OwnTopics = append(c.OwnTopics, cdc.ReplicaStateTopic)
	c.Changes.SendsRows, c.Changes.NeedsBlockingSnapshot = "", connectapi.Always
	return c
}

// settings are a checked configuration.
type settings struct {
	Config
	driver *cdc.Settings

	databases, collections cdc.Filter
	database, collection   string // of capture.target; empty: any
	exclusions             []exclusion
}

// keysOfTables are those of the driver's settings that need columns, SQL or transactions.
var keysOfTables = []string{
	"column.include.list", "column.exclude.list", "message.key.columns", "snapshot.select.statement.overrides", "heartbeat.action.query",
	"signal.data.collection", "provide.transaction.metadata", "replica.documents",
}

func newSettings(raw map[string]string) (*settings, error) {
	cfg, err := cdc.NormalizeModes[Config](cdc.WithReplicaDefaults(raw, map[string]string{"snapshot.max.threads": "2"}))
	if err != nil {
		return nil, err
	}
	s := &settings{Config: cfg}
	if s.driver, err = cdc.NewSettings(cfg.Config, "database"); err != nil {
		return nil, err
	}
	s.driver.PartitionField = "server_id"
	s.databases = s.driver.NewFilter("database.include.list", "database.exclude.list")
	s.collections = s.driver.NewFilter("collection.include.list", "collection.exclude.list")

	for _, key := range keysOfTables {
		if value := strings.TrimSpace(raw[key]); value != "" && !strings.EqualFold(value, "false") {
			return nil, connectapi.ConfigErrorf(key, "%s is not supported for MongoDB; remove it", key)
		}
	}
	if s.Copy == copies.Alone {
		return nil, errNoSnapshot
	}
	if s.IsReplica && (s.Mode != "change_streams_update_full" || s.UpdateType != "lookup") {
		return nil, connectapi.ConfigErrorf("capture.mode", "a pipeline looks up the whole document of each update; remove capture.mode "+
			"and capture.mode.full.update.type")
	}
	return s, errors.Join(s.driver.Err(), s.readTarget(), s.readExclusions())
}

func (s *settings) readTarget() error {
	if s.Scope == "deployment" {
		return nil
	}
	s.database, s.collection, _ = strings.Cut(s.Target, ".")
	if s.database == "" || (s.Scope == "collection") != (s.collection != "") {
		return cdc.InvalidValue("capture.target", s.Target, "it must be a database for the scope database, and database.collection for collection")
	}
	return nil
}

// workCollection matches those of the server, of $out, of a rename between databases, and of our sink.
var workCollection = regexp.MustCompile(`^(system\.|tmp\.agg_out\.|tmp\w{5}\.|` + server.OwnPrefix + `(batches$|replicas$|staged_))`)

func (s *settings) capturesDatabase(name string) bool {
	return name != "admin" && name != "config" && name != "local" && (s.database == "" || name == s.database) && s.databases(name)
}

func (s *settings) captures(id sourcedb.TableID) bool {
	isInScope := s.capturesDatabase(id.Namespace) && (s.collection == "" || id.Name == s.collection)
	return isInScope && !workCollection.MatchString(id.Name) && s.collections(id.String()) && s.driver.Captures(id)
}

func (s *settings) address() (a server.Address, err error) {
	a = server.Address{
		Setting:    uriKey,
		URI:        string(s.URI),
		User:       s.User,
		Password:   string(s.Password),
		AuthSource: s.AuthSource,
		Tunnel:     s.SSHConfig,
	}
	if !s.UsesTLS {
		return a, nil
	}

	stores := tlsconfig.Options{
		Authorities: []tlsconfig.Store{{Path: s.TrustStore, Password: s.TrustStorePassword, Setting: "mongodb.ssl.truststore"}},
		Client:      tlsconfig.Store{Path: s.KeyStore, Password: s.KeyStorePassword, Setting: "mongodb.ssl.keystore"},
	}
	if s.AllowsAnyHost {
		stores.Verify = tlsconfig.VerifyCA
	}
	a.TLS, err = tlsconfig.New(stores)
	return a, err
}

func validate(ctx context.Context, cfg Config) error {
	s, err := newSettings(cfg.Raw)
	if err != nil {
		return err
	}
	if s.ReloadTables != "" {
		return connectapi.ConfigErrorf("snapshot.mode", "a reload needs an incremental snapshot, which this connector does not have. "+
			"To replace the documents in all sinks, run %s --replace", cdc.SnapshotCommand(s.driver.ConnectorName(), cdc.AllTables))
	}
	address, err := s.address()
	if err != nil {
		return err
	}

	var loss error
	err = address.Validate(ctx, func(ctx context.Context, client *mongo.Client) error {
		d := deployment{s, client}
		if err := d.checkChangeStreams(ctx); err != nil {
			return err
		}
		if err := d.checkExclusions(ctx, formerNamesAllowed); err != nil {
			return err
		}
		captured, err := d.listCaptured(ctx, collectionType)
		if err != nil {
			return err
		}
		var outlines []cdc.Outline
		for _, id := range captured {
			outlines = append(outlines, cdc.Outline{ID: id, Columns: columnNames, Key: columnNames[:1]})
		}
		loss = d.checkTimeSeries(ctx)
		return s.driver.CheckRules(outlines)
	})
	return cmp.Or(err, cdc.WarnOfFailure(loss))
}
