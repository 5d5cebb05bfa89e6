package pipelinefile

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest/api"
)

// The clients of PostgreSQL, MySQL and MariaDB verify a server for some settings whose TLS mode does not say so, such as
// sslmode=require with a root certificate. Connectors only follow the mode. So a pipeline's URL gets the mode that the
// client would use before it is stored. Earlier releases did not do that, and their pipelines must keep connecting. Such a
// pipeline is known by its stored URL, which still lacks that mode.

// VerifyParameter is the option with which MariaDB's client verifies a server. No connector knows it.
const VerifyParameter = "ssl-verify-server-cert"

var verifyParameter = regexp.MustCompile(`([?&])` + VerifyParameter + `=true(&|$)`)

// tlsMode returns the parameter with a URL's TLS mode, and that mode in lower case.
func (u *URL) tlsMode() (parameter, mode string) {
	parameter = "ssl-mode"
	if u.IsPostgreSQL() {
		parameter = "sslmode"
	}
	for name := range u.Query {
		if strings.EqualFold(name, "sslmode") {
			parameter = name
		}
	}
	return parameter, strings.ToLower(u.Query[parameter])
}

// impliedMode returns the mode in which the database's client would verify the server, if the URL has a weaker one.
func (u *URL) impliedMode() string {
	_, mode := u.tlsMode()
	isTrue := func(name string) bool { return strings.EqualFold(u.Query[name], "true") }

	switch u.System() {
	case installation.PostgreSQL:
		switch root := u.Query["sslrootcert"]; {
		case root == "system" && slices.Contains([]string{"", "allow", "prefer", "require", "verify-ca"}, mode):
			return "verify-full" // anybody can get a certificate from those authorities
		case root != "" && mode == "require":
			return "verify-ca"
		}

	case installation.MySQL, installation.MariaDB:
		switch {
		case isTrue("trustServerCertificate"), strings.EqualFold(u.Query["useSSL"], "false"):
		case isTrue(VerifyParameter) && slices.Contains([]string{"", "preferred", "required"}, mode),
			u.System() == installation.MariaDB && isTrue("useSSL") && mode == "":
			return "verify_identity"
		case u.Query["ssl-ca"] != "" && mode == "" && !isTrue("verifyServerCertificate"):
			return "verify_ca"
		}
	}
	return ""
}

// staysUnverified reports whether an earlier release has stored the same settings. Those have dropped VerifyParameter.
func (u *URL) staysUnverified(storedText string) bool {
	stored, err := ParseURL(storedText)
	if err != nil || stored.Host != u.Host {
		return false
	}
	if _, mode := stored.tlsMode(); u.Query[VerifyParameter] != "" {
		return !strings.HasPrefix(mode, "verify")
	}
	authorityOf := func(u *URL) string { return cmp.Or(u.Query["sslrootcert"], u.Query["ssl-ca"]) }
	return stored.impliedMode() != "" && authorityOf(stored) == authorityOf(u)
}

// WithImpliedTLS returns a file whose URLs have the TLS modes that the databases' clients would use. stored is the file
// that it replaces, or the zero value.
func WithImpliedTLS(file, stored api.Pipeline) api.Pipeline {
	storedURLs := urlsOf(stored)
	return editURLs(file, func(part, text string) string {
		u, err := ParseURL(text)
		if err != nil || u.impliedMode() == "" || u.staysUnverified(storedURLs[part]) {
			return text
		}

		parameter, _ := u.tlsMode()
		if at, isSet := u.values[parameter]; isSet {
			return text[:at.start] + u.impliedMode() + text[at.end:]
		}
		return WithParameter(text, parameter, u.impliedMode())
	})
}

// WithoutVerifyParameter returns a file with the URLs that its connectors get.
func WithoutVerifyParameter(file api.Pipeline) api.Pipeline {
	return editURLs(file, func(_, text string) string {
		if !hasLog(text) || !verifyParameter.MatchString(text) {
			return text
		}
		return strings.TrimRight(verifyParameter.ReplaceAllString(text, "$1"), "?&")
	})
}

// DifferOnlyInTLS reports whether two URLs are equal apart from their passwords, and from how they verify the server.
func DifferOnlyInTLS(a, b string) bool {
	rest := func(text string) string {
		u, err := ParseURL(MaskedURL(text))
		if err != nil {
			return text
		}
		mode, _ := u.tlsMode()
		maps.DeleteFunc(u.Query, func(name, _ string) bool { return name == mode || name == "ssl-ca" || name == VerifyParameter })
		return u.Encode()
	}
	return rest(a) == rest(b)
}

// UnverifiedWarning returns a warning if a stored URL verifies less than its database's client would, or else "".
func UnverifiedWarning(text string) string {
	u, err := ParseURL(text)
	if err != nil || u.impliedMode() == "" {
		return ""
	}
	parameter, _ := u.tlsMode()
	return "the server's certificate is not verified, although the database's own client would verify it with these settings. " +
		"The pipeline keeps connecting as it did. To verify the server, put " + parameter + "=" + u.impliedMode() + " into the URL"
}

// UnverifiedWarnings returns the [UnverifiedWarning] of each source and target that has one.
func UnverifiedWarnings(file api.Pipeline) (warnings []api.PlanMessage) {
	urls := urlsOf(file)
	for _, part := range PartNames(file) {
		if message := UnverifiedWarning(urls[part]); message != "" {
			warnings = append(warnings, api.PlanMessage{Subject: part, Message: message})
		}
	}
	return warnings
}

func urlsOf(file api.Pipeline) map[string]string {
	urls := map[string]string{}
	editURLs(file, func(part, text string) string {
		urls[part] = text
		return text
	})
	return urls
}

// editURLs returns a copy of a file in which edit has replaced the URL of each source and target.
func editURLs(file api.Pipeline, edit func(part, text string) string) api.Pipeline {
	file = EditSources(file, func(part string, source *api.PipelineSource) { source.URL = edit(part, source.URL) })
	file.Targets = maps.Clone(file.Targets)
	for name, target := range file.Targets {
		target.URL = edit(name, target.URL)
		file.Targets[name] = target
	}
	return file
}
