package pipelinefile

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest/api"
)

// MariaDB's clients verify a server for some settings that are no TLS mode. Connectors do not know those, so a pipeline's URL
// gets the mode that the client would use before it is stored.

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

// impliesVerification reports whether MariaDB's clients would verify the server and its name, although the URL has a weaker mode.
func (u *URL) impliesVerification() bool {
	_, mode := u.tlsMode()
	isTrue := func(name string) bool { return strings.EqualFold(u.Query[name], "true") }

	switch system := u.System(); {
	case system != installation.MySQL && system != installation.MariaDB:
		return false
	case isTrue("trustServerCertificate"), strings.EqualFold(u.Query["useSSL"], "false"):
		return false
	case isTrue(VerifyParameter):
		return slices.Contains([]string{"", "preferred", "required"}, mode)
	default:
		return system == installation.MariaDB && isTrue("useSSL") && mode == ""
	}
}

// WithImpliedTLS returns a file whose URLs have the TLS modes that MariaDB's clients would use.
func WithImpliedTLS(file api.Pipeline) api.Pipeline {
	const mode = "verify_identity"
	return editURLs(file, func(text string) string {
		u, err := ParseURL(text)
		if err != nil || !u.impliesVerification() {
			return text
		}

		parameter, _ := u.tlsMode()
		if at, isSet := u.values[parameter]; isSet {
			return text[:at.start] + mode + text[at.end:]
		}
		return WithParameter(text, parameter, mode)
	})
}

// WithoutVerifyParameter returns a file with the URLs that its connectors get.
func WithoutVerifyParameter(file api.Pipeline) api.Pipeline {
	return editURLs(file, func(text string) string {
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

// editURLs returns a copy of a file in which edit has replaced the URL of each source and target.
func editURLs(file api.Pipeline, edit func(text string) string) api.Pipeline {
	file = EditSources(file, func(_ string, source *api.PipelineSource) { source.URL = edit(source.URL) })
	file.Targets = maps.Clone(file.Targets)
	for name, target := range file.Targets {
		target.URL = edit(target.URL)
		file.Targets[name] = target
	}
	return file
}
