package clickhouse

import (
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// Config is the configuration of the connector.
type Config struct {
	Hostname       string              `connect:"hostname,required,affects=connection" doc:"Host of the server."`
	Port           int32               `connect:"port,default=8443,min=1,max=65535,affects=connection" doc:"Port of its HTTP interface; without TLS usually 8123."`
	UsesTLS        bool                `connect:"ssl,default=true,affects=connection" doc:"Whether to use HTTPS."`
	Database       string              `connect:"database,default=default" doc:"Database of the tables."`
	Username       string              `connect:"username,default=default,affects=connection" doc:"User to log in as."`
	Password       connectapi.Password `connect:"password,default=,affects=connection" doc:"Password of that user."`
	TimeoutSeconds int32               `connect:"timeoutSeconds,default=30,min=0,max=600,importance=low" doc:"How long an insert may take before it is retried; 0: ten minutes."`
	ServerSettings string              `connect:"clickhouseSettings,default=,importance=low" doc:"Settings of ClickHouse for each request, as in insert_quorum=2,priority=1."`

	TableNames   string        `connect:"topic2TableMap,default=" doc:"Tables of topics, as in topic1=table1,topic2=table2. Other tables are named like their topics."`
	AppliesCDC   bool          `connect:"debeziumCDCEnabled,default=false,affects=rows" doc:"Whether a record replaces or deletes the row with its key, in a ReplacingMergeTree. Otherwise each value is appended."`
	Creates      bool          `connect:"auto.create,default=false" doc:"Whether missing tables are created."`
	Evolves      bool          `connect:"auto.evolve,default=false" doc:"Whether tables get columns for new fields. Otherwise those are left out."`
	BufferRows   int32         `connect:"bufferCount,default=0,min=0,max=1000000,importance=low" doc:"Most rows of one insert; 0: 100,000."`
	BufferLinger time.Duration `connect:"bufferFlushTime,default=0,min=0,importance=low" doc:"Milliseconds that a row may wait for others; 0: 1,000."`

	IsExactlyOnce   bool `connect:"exactlyOnce,default=false,importance=low" doc:"Must be false."`
	SplitsTopics    bool `connect:"enableDbTopicSplit,default=false,importance=low" doc:"Must be false."`
	HasCustomFormat bool `connect:"customInsertFormat,default=false,importance=low" doc:"Must be false."`

	tlsconfig.Settings
	replica.Config
	Layouts string `connect:"replica.layouts,default=,group=Replica,importance=low" doc:"JSON array of the rules by which tables are partitioned and sorted. Pipelines set it."`
	Types   string `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
}

const useJar = "install the jar of ClickHouse's connector for that"

var otherKeys = []connectapi.OtherKey{
	{Pattern: `retryCount`, Ignored: "errors.retry.timeout limits retries"},
	{Pattern: `tableRefreshInterval`, Ignored: "a table is described again after an error, and for each new schema"},
	{Pattern: `suppressTableExistenceException`, Ignored: "the records of a missing table wait, while other tables go on"},
	{Pattern: `zkPath|zkDatabase|keeperOnCluster|tolerateStateMismatch`, Ignored: "the sink stores nothing in Keeper"},
	{Pattern: `ignorePartitionsWhenBatching`, Ignored: "an insert always has the rows of all partitions"},
	{Pattern: `insertFormat|bypassRowBinary|bypassSchemaValidation|bypassFieldCleanup`, Ignored: "the sink inserts JSONEachRow"},
	{Pattern: `jdbcConnectionProperties|client_version`, Ignored: "there is no Java client; see the settings tls.*"},
	{Pattern: `dbTopicSplitChar|proxyType|proxyPort`, Ignored: "it belongs to a setting that is refused"},
	{Pattern: `proxyHost`, Refused: "the sink connects directly; " + useJar},
	{Pattern: `dateTimeFormats`, Refused: "parse such texts with the transform TimestampConverter"},
}

// check returns the errors that need no connection.
func (c Config) check() error {
	_, namesErr := parsePairs("topic2TableMap", c.TableNames)
	problems := []error{namesErr}
	refuse := func(isSet bool, key, reason string) {
		if isSet {
			problems = append(problems, connectapi.ConfigErrorf(key, "%s=true is not supported: %s", key, reason))
		}
	}

	refuse(c.IsExactlyOnce, "exactlyOnce", "appended rows may be repeated after a crash. Use debeziumCDCEnabled=true for "+
		"records with keys, or "+useJar)
	refuse(c.SplitsTopics, "enableDbTopicSplit", "create a connector for each database, or "+useJar)
	refuse(c.HasCustomFormat, "customInsertFormat", "read the records with a converter, or "+useJar)
	return errors.Join(problems...)
}

// newClient returns a client, which has not connected yet. It passes the chosen types on to the engine's settings.
func (c *Config) newClient() (*server.Client, error) {
	settings, settingsErr := parsePairs("clickhouseSettings", c.ServerSettings)
	tlsConfig, tlsErr := c.TLSConfig()
	_, layoutsErr := replica.NewLayouts(c.Layouts, nil)
	if err := errors.Join(c.check(), settingsErr, tlsErr, layoutsErr, c.UseTypes(c.Types, server.MaxPrecision)); err != nil {
		return nil, err
	}

	address := url.URL{Scheme: "http", Host: net.JoinHostPort(strings.Trim(c.Hostname, "[]"), strconv.Itoa(int(c.Port))), Path: "/"}
	if c.UsesTLS {
		address.Scheme = "https"
	}
	if _, err := url.Parse(address.String()); err != nil || strings.ContainsAny(c.Hostname, "/@") {
		return nil, connectapi.ConfigErrorf("hostname", "hostname must be only a host, without a scheme, a user or a port")
	}

	return server.New(server.Options{
		URL:      address,
		TLS:      tlsConfig,
		User:     c.Username,
		Password: string(c.Password),
		Database: c.Database,
		Timeout:  time.Duration(c.TimeoutSeconds) * time.Second,
		Settings: settings,
	}), nil
}

// parsePairs reads the value of a setting that is like a=b,c=d.
func parsePairs(key, text string) (map[string]string, error) {
	pairs := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(pair, "=")
		switch name, value = strings.TrimSpace(name), strings.TrimSpace(value); {
		case name != "" && value != "":
			pairs[name] = value
		case strings.TrimSpace(pair) != "":
			return nil, connectapi.ConfigErrorf(key, "%s must be like a=b,c=d, but has %.100q", key, pair)
		}
	}
	return pairs, nil
}
