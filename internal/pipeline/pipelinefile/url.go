package pipelinefile

import (
	"errors"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
)

// URL is the address of a source or a target. Each part but the scheme may have references to secrets, such as ${env:PASSWORD}.
type URL struct {
	Scheme string

	// These are decoded. A host of IPv6 has its brackets.
	User, Password, Host, Port, Path string
	Query                            map[string]string

	RawQuery string

	text     string
	password span            // in text
	values   map[string]span // of the query, in text
}

type span struct{ start, end int }

var (
	reference = regexp.MustCompile(`\$\{[\w.-]+:[^}]*\}`)

	// urlPattern has the groups scheme, user, password, host, port, path and query.
	urlPattern = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]*)://(?:([^:/?]*)(?::([^/?]*))?@)?` +
		`(\[[0-9A-Fa-f:.]+\]|[^:/?@\[\]\s]*)(?::([0-9]*))?(/[^?]*)?(?:\?(.*))?$`)

	errEscapes = errors.New("in a user, a password or a parameter, write @ as %40, / as %2F, ? as %3F and % as %25")
)

// ParseURL reads a URL. Package net/url would refuse references, and its errors repeat the password.
func ParseURL(text string) (*URL, error) {
	// Digits take the place of references, since every part but the scheme may have them.
	plain := reference.ReplaceAllStringFunc(text, func(r string) string { return strings.Repeat("0", len(r)) })
	at := urlPattern.FindStringSubmatchIndex(plain)
	switch {
	case text == "":
		return nil, errors.New("it is missing")
	case strings.HasPrefix(strings.ToLower(text), "jdbc:"):
		return nil, errors.New("leave out jdbc: at its start, and put the user and the password before the host, " +
			"as in mysql://user:password@host:3306/database")
	case !strings.Contains(plain, "://") || at != nil && text[:at[3]] != plain[:at[3]]:
		return nil, errors.New("it must begin with a scheme and ://. Only the parts after that can be references")
	case at == nil:
		return nil, errors.New("it must be like scheme://user:password@host:port/path, with a number as the port; " + errEscapes.Error())
	}

	const scheme, user, password, host, port, path, query = 1, 2, 3, 4, 5, 6, 7
	spanOf := func(group int) span { return span{max(at[2*group], 0), max(at[2*group+1], 0)} }
	raw := func(group int) string { return text[spanOf(group).start:spanOf(group).end] }

	// The password could have a slash, and what looks like a path would be the rest of it.
	hasAuthority := at[2*user] >= 0 || raw(host) != "" || at[2*port] >= 0
	if hasAuthority && strings.Contains(plain[at[2*host]:], "@") {
		return nil, errEscapes
	}
	if n, err := strconv.Atoi(raw(port)); raw(port) != "" && !reference.MatchString(raw(port)) && (err != nil || n < 1 || n > 65535) {
		return nil, errors.New("its port must be from 1 to 65535")
	}

	isMalformed := false
	decode := func(part string) string {
		decoded, ok := unescape(part)
		isMalformed = isMalformed || !ok
		return decoded
	}
	u := &URL{
		Scheme:   strings.ToLower(raw(scheme)),
		User:     decode(raw(user)),
		Password: decode(raw(password)),
		Host:     raw(host),
		Port:     raw(port),
		Path:     decode(raw(path)),
		Query:    map[string]string{},
		RawQuery: raw(query),
		text:     text,
		password: spanOf(password),
		values:   map[string]span{},
	}

	start := spanOf(query).start
	for parameter := range strings.SplitSeq(plain[start:spanOf(query).end], "&") {
		if parameter != "" {
			rawName, _, hasValue := strings.Cut(parameter, "=")
			name := decode(rawName)
			if _, isRepeated := u.Query[name]; isRepeated || !hasValue {
				return nil, errors.New("each parameter must be like name=value, and be there once; in a value, write & as %26")
			}
			value := span{start + len(rawName) + 1, start + len(parameter)}
			u.Query[name], u.values[name] = decode(text[value.start:value.end]), value
		}
		start += len(parameter) + 1
	}

	if isMalformed {
		return nil, errEscapes
	}
	return u, nil
}

// unescape decodes a part of a URL, except for its references.
func unescape(part string) (decoded string, ok bool) {
	part = reference.ReplaceAllStringFunc(part, func(r string) string { return strings.ReplaceAll(r, "%", "%25") })
	decoded, err := url.PathUnescape(part)
	return decoded, err == nil
}

// Database returns the path without its first slash.
func (u *URL) Database() string { return strings.TrimPrefix(u.Path, "/") }

// System returns the system that the URL's scheme names.
func (u *URL) System() *installation.System { return installation.SystemOf(u.Scheme) }

// IsPostgreSQL reports whether the URL is that of PostgreSQL.
func (u *URL) IsPostgreSQL() bool { return u.System() == installation.PostgreSQL }
