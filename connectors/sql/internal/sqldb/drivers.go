package sqldb

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	mssql "github.com/microsoft/go-mssqldb"
	"github.com/microsoft/go-mssqldb/msdsn"
	"modernc.org/sqlite"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/mysqltls"
	"github.com/penstockio/penstock/internal/settingname"
)

const applicationName = "penstock"

func openPostgreSQL(u *jdbcURL, as login) (*sql.DB, error) {
	security, err := postgreSQLSecurity(u, as)
	if err != nil {
		return nil, err
	}
	if err := as.checkTokens(security); err != nil {
		return nil, err
	}

	// pgx makes a list of attempts from these. The empty values keep it from using the files of the worker's user.
	settings := url.Values{
		"sslmode":     {[...]string{"disable", "prefer", "require"}[min(security.mode, dbtls.Required)]},
		"sslrootcert": {""},
		"sslcert":     {""},
		"sslkey":      {""},
		"passfile":    {os.DevNull},
	}
	if binding := u.take("channel_binding", "channelBinding"); binding != "" {
		settings.Set("channel_binding", binding)
	}
	switch u.take("targetServerType") {
	case "primary", "master":
		settings.Set("target_session_attrs", "read-write")
	case "secondary", "slave":
		settings.Set("target_session_attrs", "standby")
	case "preferSecondary", "preferSlave":
		settings.Set("target_session_attrs", "prefer-standby")
	}
	cfg, err := pgx.ParseConfig("postgres://" + strings.Join(u.hosts, ",") + "/?" + settings.Encode())
	if err != nil {
		return nil, err
	}

	if cfg.TLSConfig != nil {
		cfg.TLSConfig = security.configFor(cfg.Host)
	}
	for _, attempt := range cfg.Fallbacks {
		if attempt.TLSConfig != nil {
			attempt.TLSConfig = security.configFor(attempt.Host)
		}
	}

	cfg.User, cfg.Password, cfg.Database = cmp.Or(as.user, cfg.User), as.password, u.database
	cfg.ConnectTimeout = u.takeTimeout("connectTimeout", time.Second)
	cfg.RuntimeParams = map[string]string{
		"application_name": cmp.Or(u.take("ApplicationName"), applicationName),
		"client_encoding":  "UTF8",
		"DateStyle":        "ISO",
	}
	if !u.keepsTimeZone {
		cfg.RuntimeParams["TimeZone"] = "UTC"
	}
	for name, property := range map[string]string{"search_path": "currentSchema", "options": "options"} {
		if value := u.take(property); value != "" {
			cfg.RuntimeParams[name] = value
		}
	}
	if u.take("prepareThreshold") == "0" { // for pools that can't keep prepared statements
		cfg.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	u.take("stringtype", "reWriteBatchedInserts", "tcpKeepAlive") // what they ask for is always done
	connector := as.postgreSQLConnector(cfg, u.hosts[0], security.Policy)
	return sql.OpenDB(postgreSQLConnector{connector, security.Policy, security.mode == dbtls.Preferred}), nil
}

func openMySQL(u *jdbcURL, as login) (*sql.DB, error) {
	if len(u.hosts) > 1 {
		return nil, fmt.Errorf("a URL of %s may have only one server; name the primary, or a proxy", u.dialect)
	}
	security, err := mySQLSecurity(u, as)
	if err != nil {
		return nil, err
	}
	if err := as.checkTokens(security); err != nil {
		return nil, err
	}

	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.DBName = as.user, as.password, u.database
	cfg.Net, cfg.Addr = "tcp", u.hosts[0]
	cfg.Timeout = u.takeTimeout("connectTimeout", time.Millisecond)
	cfg.MaxAllowedPacket = 0 // ask the server
	cfg.ClientFoundRows = true
	cfg.Logger = &mysql.NopLogger{} // it logs errors that it also returns
	if security.mode != dbtls.Disabled {
		host, _, _ := net.SplitHostPort(cfg.Addr)
		cfg.TLS, cfg.AllowFallbackToPlaintext = security.configFor(host), security.mode == dbtls.Preferred
		mysqltls.AllowRSAKeyExchange(cfg.TLS)
		if security.mode == dbtls.Preferred {
			mysqltls.AllowOldVersions(cfg.TLS)
		}
	}

	cfg.Params = mySQLVariables(u.take("sessionVariables"))
	if !u.keepsTimeZone {
		cfg.Params["time_zone"] = "'+00:00'"
	}
	if u.isOceanBase { // its limits are signed
		cfg.Params["sql_select_limit"] = "9223372036854775807"
		delete(cfg.Params, "max_join_size")
	}

	// What these ask for is always done.
	u.take("allowPublicKeyRetrieval", "rewriteBatchedStatements", "useUnicode", "characterEncoding", "autoReconnect")

	connector, err := as.mySQLConnector(cfg, security.Policy)
	if err != nil {
		return nil, err
	}
	if u.liftsTimeLimits {
		connector = unlimitedConnector{connector, cfg.Params}
	}
	return sql.OpenDB(connector), nil
}

// mySQLVariables returns the variables of a session: the assignments of the user, and those that the connectors rely on.
func mySQLVariables(assignments string) map[string]string {
	variables := map[string]string{}
	for assignment := range strings.SplitSeq(assignments, ",") {
		if name, value, ok := strings.Cut(assignment, "="); ok {
			variables[strings.ToLower(strings.TrimSpace(name))] = value
		}
	}

	const noLimit = "18446744073709551615" // DEFAULT would be the server's limit
	variables["sql_select_limit"], variables["max_join_size"] = noLimit, noLimit
	variables["sql_safe_updates"] = "0"

	// A server may ignore the character set of the handshake, or set another one in init_connect.
	for _, name := range []string{"character_set_client", "character_set_connection", "character_set_results"} {
		variables[name] = "'utf8mb4'"
	}

	// While MariaDB has the mode EMPTY_STRING_IS_NULL, it can't be replaced with an empty string.
	mode := cmp.Or(variables["sql_mode"], "@@sql_mode")
	mode = "REPLACE(UPPER(" + mode + "), 'EMPTY_STRING_IS_NULL', 'STRICT_ALL_TABLES')"
	variables["sql_mode"] = "CONCAT_WS(',', NULLIF(" + mode + ", ''), 'STRICT_ALL_TABLES', 'NO_AUTO_VALUE_ON_ZERO')"
	return variables
}

func openSQLite(u *jdbcURL) (*sql.DB, error) {
	if !filepath.IsAbs(u.database) {
		return nil, fmt.Errorf("the path %s must be absolute, as in jdbc:sqlite:/var/lib/shop.db", u.database)
	}

	// A transaction takes the lock for writing at its start, since only then SQLite waits for it.
	settings := url.Values{"_txlock": {"immediate"}, "_pragma": {"busy_timeout(5000)"}}
	for _, pragma := range []string{"journal_mode", "synchronous", "foreign_keys"} {
		value := strings.ToLower(u.take(pragma))
		if strings.Trim(value, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
			return nil, fmt.Errorf("the property %s must be a word or a number", pragma)
		}
		if value != "" {
			settings.Add("_pragma", pragma+"("+value+")")
		}
	}

	file := url.URL{Scheme: "file", Path: filepath.Clean(u.database), RawQuery: settings.Encode()}
	connector, err := sqlite.NewConnector(file.String())
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(sqliteConnector{connector, file.Path}), nil
}

func openSQLServer(u *jdbcURL, as login) (*sql.DB, error) {
	if u.takeBool("integratedSecurity") || !slices.Contains([]string{"", "SqlPassword"}, u.take("authentication")) {
		return nil, fmt.Errorf("only a login with %s and %s is supported",
			settingname.Of("connection.user"), settingname.Of("connection.password"))
	}
	security, err := sqlServerSecurity(u)
	if err != nil {
		return nil, err
	}

	host, _, _ := net.SplitHostPort(u.hosts[0])
	address := url.URL{Scheme: "sqlserver", Host: u.hosts[0]}
	if instance := u.take("instanceName"); instance != "" {
		address.Host, address.Path = host, instance
	}
	address.RawQuery = url.Values{
		"database":     {u.database},
		"encrypt":      {cmp.Or(strings.ToLower(u.take("encrypt")), "true")},
		"app name":     {cmp.Or(u.take("applicationName"), applicationName)},
		"dial timeout": {strconv.Itoa(int(u.takeTimeout("loginTimeout", time.Second).Seconds()))},
	}.Encode()
	cfg, err := msdsn.Parse(address.String())
	if err != nil {
		return nil, err
	}

	cfg.User, cfg.Password = as.user, as.password
	if cfg.TLSConfig != nil {
		own := security.configFor(cmp.Or(u.take("hostNameInCertificate"), host))
		own.DynamicRecordSizingDisabled, own.NextProtos = true, cfg.TLSConfig.NextProtos // as the driver needs them
		cfg.TLSConfig, cfg.HostInCertificateProvided = own, true
	}
	return sql.OpenDB(mssql.NewConnectorConfig(cfg)), nil
}

// openOracle uses the driver github.com/sijms/go-ora/v2, if the plugin was built with it.
func openOracle(u *jdbcURL, as login) (*sql.DB, error) {
	if !slices.Contains(sql.Drivers(), "oracle") {
		return nil, errors.New("this plugin has no driver for Oracle; " +
			"run the Java connector in the Java host, or build the plugin with the driver, " +
			"see docs/connectors/jdbc-sink.md")
	}

	address := url.URL{Scheme: "oracle", User: url.UserPassword(as.user, as.password), Host: u.hosts[0]}
	address.Path = "/" + u.database
	if sid := u.take("SID"); sid != "" {
		address.RawQuery = url.Values{"SID": {sid}}.Encode()
	}
	return sql.Open("oracle", address.String())
}
