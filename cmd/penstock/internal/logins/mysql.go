package logins

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// option matches a line of an option file. Its groups are the name, and the value in double quotes, in single ones or in none.
// Readers of INI files differ from MySQL in their comments and escapes, which would change passwords.
var option = regexp.MustCompile(`^([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^#]*?))\s*(?:#.*)?$`)

// verifyOption matches the spellings of ssl-verify-server-cert. Its groups are a prefix that turns it off, and its value.
var verifyOption = regexp.MustCompile(`^(?:loose-)?(?:enable-|(skip-|disable-))?ssl-verify-server-cert\s*(?:=\s*["']?(\w*)["']?)?\s*(?:#.*)?$`)

var optionEscapes = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\s`, " ", `\t`, "\t", `\n`, "\n", `\r`, "\r", `\b`, "\b")

var clientGroup = regexp.MustCompile(`(?i)^\[(client|mysql|client-server|client-mariadb|mariadb-client)\]`)

// mySQLOptions returns the client's options in ~/.my.cnf.
func (f *Finder) mySQLOptions() map[string]string {
	path := inHome(".my.cnf")
	if !f.isUsable(path, 0o002) {
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		f.Warnings = append(f.Warnings, path+" is ignored, since it can't be read")
	}

	options, isOfClient := map[string]string{}, false
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "[") {
			isOfClient = clientGroup.MatchString(line)
		} else if found := verifyOption.FindStringSubmatch(strings.ReplaceAll(line, "_", "-")); found != nil && isOfClient {
			isOn := found[1] == "" && slices.Contains([]string{"", "1", "on", "true"}, strings.ToLower(found[2]))
			options[pipelinefile.VerifyParameter] = strconv.FormatBool(isOn)
		} else if found := option.FindStringSubmatch(line); found != nil && isOfClient {
			options[strings.ReplaceAll(found[1], "_", "-")] = optionEscapes.Replace(found[2] + found[3] + found[4])
		}
	}
	return options
}

func (f *Finder) completeMySQL(l *Login) {
	options := f.mySQLOptions()
	variables := map[string]string{"host": os.Getenv("MYSQL_HOST"), "port": os.Getenv("MYSQL_TCP_PORT")}
	l.fill(func(name string) string { return cmp.Or(options[name], variables[name]) }, "ssl-mode", "ssl-ca")
	l.Path = "/" + cmp.Or(l.Database(), options["database"])
}

// withMariaDBVerification adds ssl-verify-server-cert and its authority, if ~/.my.cnf has them for a login without a TLS mode.
func (f *Finder) withMariaDBVerification(l *Login, text string) string {
	options := f.mySQLOptions()
	if options[pipelinefile.VerifyParameter] != "true" || !l.isFor(options) || l.Query["ssl-mode"]+l.Query["sslMode"] != "" {
		return text
	}
	text = pipelinefile.WithParameter(text, "ssl-ca", options["ssl-ca"])
	return pipelinefile.WithParameter(text, pipelinefile.VerifyParameter, "true")
}

func (f *Finder) mySQLPassword(l *Login, usesVariable bool) (password, origin string) {
	if options := f.mySQLOptions(); options["password"] != "" && l.isFor(options) {
		return options["password"], "~/.my.cnf"
	}
	if password = os.Getenv("MYSQL_PWD"); password != "" && usesVariable {
		return password, "MYSQL_PWD"
	}
	return "", ""
}
