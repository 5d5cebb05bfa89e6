package pipelinefile

import (
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
)

// escape is the reverse of unescape.
func escape(part string) (escaped string) {
	references := append(reference.FindAllString(part, -1), "")
	for i, plain := range reference.Split(part, -1) {
		escaped += strings.ReplaceAll(url.QueryEscape(plain), "+", "%20") + references[i]
	}
	return escaped
}

// Encode returns the text for the present parts of a URL, with its password. It takes the parameters from Query.
func (u *URL) Encode() string {
	text := u.Scheme + "://"
	if u.User != "" || u.Password != "" {
		text += strings.TrimSuffix(escape(u.User)+":"+escape(u.Password), ":") + "@"
	}
	text += strings.TrimSuffix(u.Host+":"+u.Port, ":") + strings.ReplaceAll(escape(u.Path), "%2F", "/")

	separator := "?"
	for _, name := range slices.Sorted(maps.Keys(u.Query)) {
		text, separator = text+separator+escape(name)+"="+escape(u.Query[name]), "&"
	}
	return text
}

// SetHost sets a host as a database's client takes it. The path of a Unix socket stands for localhost.
func (u *URL) SetHost(host string) {
	switch u.Host = host; {
	case strings.HasPrefix(host, "/"):
		u.Host = "localhost"
	case net.ParseIP(host) != nil && strings.Contains(host, ":"):
		u.Host = "[" + host + "]"
	}
}

// WithParameter adds a parameter to a URL, unless the URL has it already or the value is empty.
func WithParameter(text, name, value string) string {
	u, err := ParseURL(text)
	switch {
	case err != nil || value == "" || u.Query[name] != "":
		return text
	case u.RawQuery == "":
		return strings.TrimSuffix(text, "?") + "?" + name + "=" + escape(value)
	}
	return text + "&" + name + "=" + escape(value)
}
