package sqldb

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/settingname"
)

// jdbcURL is a parsed JDBC URL.
type jdbcURL struct {
	dialect    Dialect
	hosts      []string // each with its port
	database   string   // of SQLite the path of the file, of Oracle the service
	properties map[string]property

	isOceanBase     bool // its dialect is MySQL
	liftsTimeLimits bool // see OpenWithoutTimeLimits
	keepsTimeZone   bool // see DB.UsualTimeZone
}

// property is a setting of the driver. Its name in lower case is its key in the map.
type property struct {
	name, value string
	isUsed      bool
}

var defaultPorts = map[Dialect]string{
	PostgreSQL: "5432", MySQL: "3306", MariaDB: "3306", SQLServer: "1433", Oracle: "1521",
}

// parseURL parses a JDBC URL. Its errors don't repeat it, since it may have a password.
func parseURL(text string) (*jdbcURL, error) {
	if rest, ok := strings.CutPrefix(strings.TrimSpace(text), "jdbc:oceanbase:"); ok { // a tenant in MySQL mode
		u := &jdbcURL{dialect: MySQL, isOceanBase: true, properties: map[string]property{}}
		return u, u.parseServer(rest)
	}

	for _, d := range Dialects {
		rest, ok := strings.CutPrefix(strings.TrimSpace(text), "jdbc:"+d.scheme()+":")
		if !ok {
			continue
		}

		u := &jdbcURL{dialect: d, properties: map[string]property{}}
		switch d {
		case SQLite:
			return u, u.parseFile(rest)
		case SQLServer:
			return u, u.parseSQLServer(rest)
		case Oracle:
			return u, u.parseOracle(rest)
		}
		return u, u.parseServer(rest)
	}
	return nil, errors.New("the URL must begin with jdbc:postgresql:, jdbc:mysql:, jdbc:mariadb:, jdbc:sqlite:, " +
		"jdbc:oceanbase:, jdbc:sqlserver: or jdbc:oracle:, as in jdbc:postgresql://localhost:5432/shop")
}

// parseServer parses //host:port,host:port/database?name=value&name=value.
func (u *jdbcURL) parseServer(text string) error {
	text, query, _ := strings.Cut(text, "?")
	if u.dialect == PostgreSQL && !strings.HasPrefix(text, "//") {
		text = "//localhost/" + strings.TrimPrefix(text, "/")
	}
	text, ok := strings.CutPrefix(text, "//")
	if !ok {
		return fmt.Errorf("the URL must have the form jdbc:%s://host:port/database", u.dialect.scheme())
	}
	if strings.Contains(text, "@") {
		return fmt.Errorf("the URL has a user before its host; use %s and %s",
			settingname.Of("connection.user"), settingname.Of("connection.password"))
	}

	hosts, database, _ := strings.Cut(text, "/")
	if strings.ContainsAny(database, ";&=") {
		return errors.New("the properties of the URL must follow a question mark, with & between them")
	}
	var err error
	if u.database, err = url.PathUnescape(database); err != nil {
		return errors.New("the name of the database has a % that begins no escape; write it as %25")
	}

	for host := range strings.SplitSeq(hosts, ",") {
		if err := u.addHost(host); err != nil {
			return err
		}
	}
	return u.parseQuery(query)
}

func (u *jdbcURL) addHost(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), defaultPorts[u.dialect]
		if u.isOceanBase {
			port = "2881"
		}
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || strings.ContainsAny(host, "=()&;%/@?#, '\\") {
		return errors.New("the server in the URL must have the form host or host:port")
	}

	host = cmp.Or(host, "localhost")
	u.hosts = append(u.hosts, net.JoinHostPort(host, port))
	return nil
}

func (u *jdbcURL) parseQuery(query string) error {
	for pair := range strings.SplitSeq(query, "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		if !hasValue {
			if name == "" {
				continue
			}
			if name != "ssl" { // it may be the rest of a password
				return errors.New("a property of the URL has no value; write an & that is part of a value as %26")
			}
			value = "true"
		}

		unescaped, err := url.QueryUnescape(value)
		if err == nil && u.dialect != MariaDB { // its driver takes no escapes
			value = unescaped
		}
		u.set(name, value)
	}
	return nil
}

// parseFile parses path?name=value.
func (u *jdbcURL) parseFile(text string) error {
	path, query, _ := strings.Cut(text, "?")
	u.database = strings.TrimPrefix(path, "file:")
	if u.database == "" || strings.HasPrefix(u.database, ":") {
		return errors.New("the URL must name a file, as in jdbc:sqlite:/var/lib/shop.db")
	}
	return u.parseQuery(query)
}

// parseSQLServer parses //host\instance:port;name=value;name={value}.
func (u *jdbcURL) parseSQLServer(text string) error {
	text, ok := strings.CutPrefix(text, "//")
	if !ok {
		return errors.New("the URL must have the form jdbc:sqlserver://host:port;databaseName=shop")
	}

	address, rest, _ := strings.Cut(text, ";")
	for rest != "" {
		var name, value string
		if name, rest, ok = strings.Cut(rest, "="); !ok || strings.Contains(name, ";") {
			return errors.New("a property of the URL has no value; put a value that has a semicolon into braces")
		}
		value, rest = cutSQLServerValue(rest)
		u.set(strings.TrimSpace(name), value)
	}
	u.database = u.take("databaseName", "database")

	if host, instance, hasInstance := strings.Cut(address, `\`); hasInstance {
		instance, port, hasPort := strings.Cut(instance, ":")
		if address = host + ":" + port; !hasPort {
			address = host
			u.set("instanceName", instance)
		}
	}
	return u.addHost(address)
}

// cutSQLServerValue returns the value at the start of a text, and what follows its semicolon.
func cutSQLServerValue(text string) (value, rest string) {
	inner, isInBraces := strings.CutPrefix(text, "{")
	if !isInBraces {
		value, rest, _ = strings.Cut(text, ";")
		return value, rest
	}

	for {
		part, after, _ := strings.Cut(inner, "}")
		value += part
		if !strings.HasPrefix(after, "}") {
			return value, strings.TrimPrefix(after, ";")
		}
		value, inner = value+"}", after[1:]
	}
}

// parseOracle parses thin:@//host:port/service and thin:@host:port:sid.
func (u *jdbcURL) parseOracle(text string) error {
	text, ok := strings.CutPrefix(text, "thin:@")
	if !ok || strings.HasPrefix(text, "(") {
		return errors.New("the URL must have the form jdbc:oracle:thin:@//host:port/service or " +
			"jdbc:oracle:thin:@host:port:sid")
	}

	if parts := strings.Split(text, ":"); len(parts) == 3 && !strings.Contains(text, "/") {
		u.set("SID", parts[2])
		return u.addHost(parts[0] + ":" + parts[1])
	}
	return u.parseServer("//" + strings.TrimPrefix(text, "//"))
}

func (u *jdbcURL) set(name, value string) {
	u.properties[strings.ToLower(name)] = property{name: name, value: value}
}

// take returns the value of the first of the properties that is set, or "". It marks all of them as used.
func (u *jdbcURL) take(names ...string) (value string) {
	for _, name := range slices.Backward(names) {
		if p, ok := u.properties[strings.ToLower(name)]; ok {
			p.isUsed, value = true, p.value
			u.properties[strings.ToLower(name)] = p
		}
	}
	return value
}

// takeBool reports whether a property is true. It is like take.
func (u *jdbcURL) takeBool(names ...string) bool {
	return strings.EqualFold(u.take(names...), "true")
}

// takeTimeout returns the time that connecting may take, which a property gives in a unit.
func (u *jdbcURL) takeTimeout(name string, unit time.Duration) time.Duration {
	if n, err := strconv.ParseInt(u.take(name), 10, 32); err == nil && n > 0 {
		return time.Duration(n) * unit
	}
	return connectTimeout
}

// unused returns the names of the properties that were not taken.
func (u *jdbcURL) unused() (names []string) {
	for _, key := range slices.Sorted(maps.Keys(u.properties)) {
		if p := u.properties[key]; !p.isUsed {
			names = append(names, p.name)
		}
	}
	return names
}
