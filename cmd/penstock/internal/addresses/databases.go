package addresses

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

var (
	// otherScheme matches the schemes of JDBC and SQLAlchemy. Its group is ours.
	otherScheme = regexp.MustCompile(`^(?:jdbc:)?(` + strings.Join(sqlSchemes(), "|") + `)` +
		`(?:\+(?:psycopg\w*|asyncpg|pg8000|\w*mysql\w*|asyncmy|mariadbconnector|pysqlite|aiosqlite))?://`)

	// These are for a connection string of libpq, such as "host=db dbname=shop".
	keywordsStart = regexp.MustCompile(`^(host|port|dbname|user|password|service|sslmode)\s*=`)
	keyword       = regexp.MustCompile(`(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))`)
	backslashed   = regexp.MustCompile(`\\(.)`)
)

func sqlSchemes() (schemes []string) {
	for _, system := range installation.Systems {
		if system.IsSQL() {
			schemes = append(schemes, system.Schemes...)
		}
	}
	return schemes
}

// fromOtherForms returns our URL for a database that is written as for JDBC, SQLAlchemy or libpq. It returns any other text as it is.
func fromOtherForms(text string) string {
	if path, isSQLite := strings.CutPrefix(strings.TrimPrefix(text, "jdbc:"), sqlite+":"); isSQLite {
		return sqlite + "://" + strings.TrimPrefix(path, "//")
	}

	converted := otherScheme.ReplaceAllString(text, "$1://")
	if keywordsStart.MatchString(text) {
		converted = installation.PostgreSQL.Scheme() + "://"
		for _, found := range keyword.FindAllStringSubmatch(text, -1) {
			converted = pipelinefile.WithParameter(converted, found[1], backslashed.ReplaceAllString(found[2]+found[3], "$1"))
		}
	}
	if converted == text {
		return text
	}

	if location, query, _ := strings.Cut(converted, "?"); strings.Contains(query, "@") && strings.HasPrefix(text, "jdbc:") {
		converted = location + "?" + strings.ReplaceAll(query, "@", "%40")
	}
	return editParameters(converted, func(u *pipelinefile.URL) {
		moveLogin(u)
		delete(u.Query, "charset") // connections always use UTF-8
	})
}

// editParameters edits the URL of PostgreSQL or MySQL. It keeps the text unless the parameters change.
func editParameters(text string, edit func(*pipelinefile.URL)) string {
	u, err := pipelinefile.ParseURL(text)
	if err != nil || !otherScheme.MatchString(text) || u.Scheme == sqlite {
		return text
	}

	before := maps.Clone(u.Query)
	if edit(u); maps.Equal(before, u.Query) {
		return text
	}
	return u.Encode()
}

func take(u *pipelinefile.URL, parameter string) string {
	defer delete(u.Query, parameter)
	return u.Query[parameter]
}

// moveLogin moves the parameters that stand for other parts of a URL to those.
func moveLogin(u *pipelinefile.URL) {
	u.User, u.Password = cmp.Or(take(u, "user"), u.User), cmp.Or(take(u, "password"), u.Password)
	u.Port, u.Path = cmp.Or(take(u, "port"), u.Port), "/"+cmp.Or(take(u, "dbname"), u.Database())
	if host := take(u, "host"); host != "" {
		u.SetHost(host)
	}
}

// driverParameters only tune another program's driver.
var driverParameters = []string{
	"charset", "characterEncoding", "useUnicode", "client_encoding", "serverTimezone", "allowPublicKeyRetrieval", "autoReconnect",
	"rewriteBatchedStatements", "parseTime", "ApplicationName", "application_name", "connectTimeout", "connect_timeout",
}

// withSourceParameters gives the parameters of drivers the names that a source has for them. A target takes those of JDBC itself.
func withSourceParameters(text string) string {
	return editParameters(text, func(u *pipelinefile.URL) {
		moveLogin(u)
		maps.DeleteFunc(u.Query, func(name, _ string) bool { return slices.Contains(driverParameters, name) })

		// An unknown value stays, so that it is refused and does not weaken the connection.
		rename := func(from, to string, values map[string]string) {
			if value := take(u, from); value != "" {
				u.Query[to] = cmp.Or(u.Query[to], values[value], value)
			}
		}
		if u.IsPostgreSQL() {
			rename("ssl", "sslmode", map[string]string{"true": "verify-full", "false": "disable"})
			rename("channelBinding", "channel_binding", nil)
			return
		}

		rename("sslMode", "ssl-mode", nil)
		rename("serverSslCert", "ssl-ca", nil)
		isTrusted := take(u, "trustServerCertificate") == "true"
		if u.System() == installation.MariaDB && u.Query["useSSL"] == "true" && u.Query["ssl-mode"] == "" && !isTrusted {
			u.Query[pipelinefile.VerifyParameter] = "true" // MariaDB's driver verifies the server, unlike MySQL's
		}
		rename("useSSL", "ssl-mode", map[string]string{"true": "required", "false": "disabled"})
		rename("ssl_ca", "ssl-ca", nil)
	})
}
