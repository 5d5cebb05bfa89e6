package s3auth

import "net/url"

// ParseEndpoint parses an address, and reports whether it has the form http(s)://host:port.
func ParseEndpoint(address string) (*url.URL, bool) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, false
	}

	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasPath := u.Path != "" && u.Path != "/"
	return u, isHTTP && u.Host != "" && !hasPath
}
