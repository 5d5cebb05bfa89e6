package sqldb

import (
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // for containers without zone files

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dial"
)

// URLKey is the key at which most problems of a connection are reported.
const URLKey = "connection.url"

// Config has the keys that say how to connect. A connector embeds it in its configuration.
type Config struct {
	connectapi.RawConfig // for properties of the driver

	URL         string              `connect:"connection.url,required,example=jdbc:postgresql://localhost:5432/shop,affects=connection" doc:"JDBC URL of the database. It begins with jdbc:postgresql:, jdbc:mysql:, jdbc:mariadb:, jdbc:oceanbase:, jdbc:sqlite:, jdbc:sqlserver: or jdbc:oracle:. Its properties may also be given as settings, such as connection.sslmode."`
	User        string              `connect:"connection.user,old_name=connection.username,default=,importance=high,affects=connection" doc:"User of the database."`
	Password    connectapi.Password `connect:"connection.password,default=,importance=high,affects=connection" doc:"Password of the user."`
	DialectName string              `connect:"dialect.name,default=,importance=low" doc:"Name of the dialect, such as PostgreSqlDatabaseDialect. The URL decides, and another dialect is refused."`
	TimeZone    string              `connect:"db.timezone,old_name=use.time.zone,default=UTC,affects=values" doc:"Time zone of the columns that have a date and a time, but no zone."`

	awsiam.AuthConfig
	dial.SSHConfig
}

// OtherKeys describes the keys of the Java connectors that concern the connection, and that Config does not have.
var OtherKeys = append([]connectapi.OtherKey{
	{Pattern: `connection\.(attempts|backoff\.ms)`, Ignored: "a database that is away is waited for without limit"},
	{Pattern: `connection\.(pool\..*|provider)`, Ignored: "each task has one connection"},
	{
		Pattern: `jdbc\.credentials\.provider\..*`,
		Ignored: "no Java class is loaded; put a reference to a config provider into connection.password",
	},
}, describePropertyKeys()...)

// describePropertyKeys returns patterns for propertyKeys. There are several, since a pattern has at most 256 bytes.
func describePropertyKeys() (keys []connectapi.OtherKey) {
	for names := range slices.Chunk(propertyKeys, 7) {
		pattern := `connection\.(?i:` + strings.Join(names, "|") + `)`
		keys = append(keys, connectapi.OtherKey{Pattern: pattern, Affects: connectapi.AffectsConnection})
	}
	return keys
}

// propertyKeys lists the properties of drivers that may be given as keys, after "connection.".
var propertyKeys = []string{
	"ssl", "sslmode", "sslfactory", "sslrootcert", "sslcert", "sslkey", "sslpassword", "currentSchema", "options",
	"targetServerType", "ApplicationName", "connectTimeout", "useSSL", "requireSSL", "verifyServerCertificate",
	"trustCertificateKeyStoreUrl", "trustCertificateKeyStorePassword", "clientCertificateKeyStoreUrl",
	"clientCertificateKeyStorePassword", "serverSslCert", "trustStore", "trustStorePassword", "keyStore",
	"keyStorePassword", "sessionVariables", "encrypt", "trustServerCertificate", "hostNameInCertificate",
	"databaseName",
}

// properties returns the properties of the driver that are given as keys.
func (c Config) properties() map[string]string {
	properties := map[string]string{}
	for key, value := range c.Raw {
		name, hasPrefix := strings.CutPrefix(key, "connection.")
		isName := func(known string) bool { return strings.EqualFold(known, name) }
		if hasPrefix && slices.ContainsFunc(propertyKeys, isName) {
			properties[name] = value
		}
	}
	return properties
}

// zone returns the time zone of columns that have none.
func (c Config) zone() (*time.Location, error) {
	zone, err := time.LoadLocation(c.TimeZone)
	if err != nil {
		err = fmt.Errorf("%q is no time zone; use a name such as UTC or Europe/Berlin", c.TimeZone)
		return nil, connectapi.ConfigError("db.timezone", err)
	}
	return zone, nil
}

// checkDialect returns an error if dialect.name contradicts the URL.
func (c Config) checkDialect(d Dialect) error {
	name := strings.TrimSuffix(strings.ToLower(c.DialectName), "databasedialect")
	isSame := name == d.scheme() || d.IsMySQL() && (name == "mysql" || name == "mariadb")
	if name == "" || name == "generic" || isSame {
		return nil
	}
	err := fmt.Errorf("%s is not the dialect of the URL, which is one of %s; remove the setting", c.DialectName, d)
	return connectapi.ConfigError("dialect.name", err)
}
