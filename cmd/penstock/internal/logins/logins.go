package logins

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// Login is the URL of PostgreSQL, MySQL or MariaDB.
type Login struct {
	*pipelinefile.URL
	text string
}

// Parse returns the login of a URL, or nil if it is of another system.
func Parse(text string) *Login {
	u, err := pipelinefile.ParseURL(text)
	if err != nil || u.System().Kind != installation.DatabaseServer {
		return nil
	}
	return &Login{u, text}
}

func (l *Login) port() string { return cmp.Or(l.Port, l.System().Port) }

// Account returns the user with the server's address.
func (l *Login) Account() string { return l.User + "@" + l.Host + ":" + l.port() }

// Variable returns the name of the environment variable through which a server gets the password.
func (l *Login) Variable() string {
	return fmt.Sprintf("CLIENT_PASSWORD_%.6X", sha256.Sum256([]byte(l.Account()+l.Path)))
}

func (l *Login) reference() string { return "${env:" + l.Variable() + "}" }

// HasReference reports whether the URL comes from [Login.WithReference].
func (l *Login) HasReference() bool { return l.Password == l.reference() }

// LacksPassword reports whether the URL has a user, and no password.
func (l *Login) LacksPassword() bool {
	return l.User != "" && l.Password == "" && l.Query["password"] == ""
}

// WithReference returns a URL that lacks its password with a reference to [Login.Variable].
func (l *Login) WithReference() string {
	at := strings.LastIndexByte(l.text, '@')
	return strings.TrimSuffix(l.text[:at], ":") + ":" + l.reference() + l.text[at:]
}

// WithoutReference is the reverse of [Login.WithReference]. It returns any other text as it is.
func WithoutReference(text string) string {
	if l := Parse(text); l != nil {
		return strings.Replace(text, ":"+l.reference(), "", 1)
	}
	return text
}

// Places names where the login's password may be.
func (l *Login) Places(usesVariable bool) string {
	variable, file := "MYSQL_PWD", "~/.my.cnf"
	if l.IsPostgreSQL() {
		variable, file = "PGPASSWORD", "~/.pgpass"
	}
	if !usesVariable {
		return file + " (with two logins, " + variable + " serves only the source)"
	}
	return variable + " or " + file
}

// Finder looks logins up. Its zero value is ready for use.
type Finder struct {
	Warnings []string // about files that were ignored

	ofServices map[string]string // the passwords of the services that URLs have named, by Variable
}

// Complete fills in a URL that lacks its host, its user or PostgreSQL's database, or that names a service. It never adds the
// password. Any other text stays as it is, unless ~/.my.cnf asks to verify its server.
func (f *Finder) Complete(text string) (string, error) {
	l := Parse(text)
	if l == nil {
		return text, nil
	}
	hasDatabase := l.Database() != "" || !l.IsPostgreSQL()
	if l.Host != "" && l.User+l.Query["user"] != "" && hasDatabase && l.Query["service"] == "" {
		return f.withClientTLS(l, text), nil
	}

	if !l.IsPostgreSQL() {
		f.completeMySQL(l)
	} else if err := f.completePostgreSQL(l); err != nil {
		return "", err
	}
	return f.withClientTLS(l, l.Encode()), nil
}

// withClientTLS returns the text of a complete login. It applies or reports what else would make the client verify the server.
func (f *Finder) withClientTLS(l *Login, text string) string {
	if l.IsPostgreSQL() {
		f.warnOfUnusedTLS(l)
		return text
	}
	return f.withMariaDBVerification(l, text)
}

// fill sets the parts that a URL lacks. lookUp returns the client's value for host, port, user and each parameter.
func (l *Login) fill(lookUp func(name string) string, parameters ...string) {
	l.SetHost(cmp.Or(l.Host, lookUp("host"), "localhost"))
	l.Port, l.User = cmp.Or(l.Port, lookUp("port")), cmp.Or(l.User, l.Query["user"], lookUp("user"))
	if account, err := user.Current(); err == nil {
		l.User = cmp.Or(l.User, account.Username)
	}
	for _, name := range parameters {
		if value := cmp.Or(l.Query[name], lookUp(name)); value != "" {
			l.Query[name] = value
		}
	}
}

// Password returns the password that the database's client would use, and the variable or the file that has it. Both may be empty.
func (f *Finder) Password(l *Login, usesVariable bool) (password, origin string) {
	if l.IsPostgreSQL() {
		return f.postgreSQLPassword(l, usesVariable)
	}
	return f.mySQLPassword(l, usesVariable)
}

// isFor reports whether the host, the port and the user in a client's settings are those of the login, as far as they are set.
func (l *Login) isFor(settings map[string]string) bool {
	isLocal := func(host string) bool {
		return host == "localhost" || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
	}
	var named pipelinefile.URL
	named.SetHost(cmp.Or(settings["host"], l.Host))

	isSameHost := strings.EqualFold(named.Host, l.Host) || isLocal(named.Host) && isLocal(l.Host)
	return isSameHost && cmp.Or(settings["port"], l.port()) == l.port() && cmp.Or(settings["user"], l.User) == l.User
}

// inHome returns the path of a file in the user's home folder, or "" if there is no such folder.
func inHome(name string) string {
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	return filepath.Join(home, name)
}

// isUsable reports whether a file exists, and has none of the permissions for which its client would ignore it.
func (f *Finder) isUsable(path string, forbidden fs.FileMode) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	if info.Mode()&forbidden != 0 {
		f.Warnings = append(f.Warnings, path+" is ignored, since other users have access to it. Run chmod 600 on it")
	}
	return info.Mode()&forbidden == 0
}
