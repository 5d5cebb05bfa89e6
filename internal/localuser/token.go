package localuser

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/penstockio/penstock/internal/localfile"
)

// TokenUser is the name with which a client sends the token as its password. Servers accept any name.
const TokenUser = "local"

func tokenPath(address string) (string, error) {
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "penstock", "tokens", address), err
}

// WriteTokens writes the token for each address that the server listens on, unless the system tells who a client is. The caller
// has to call remove before it closes the listeners, also after an error.
func (g *Guard) WriteTokens(addresses []string) (remove func(), err error) {
	var written []string
	remove = func() {
		for _, path := range written {
			_ = os.Remove(path) // the token is of no use after this process
		}
	}
	if len(addresses) == 0 || g.canTell() {
		return remove, nil
	}

	for _, address := range addresses {
		path, err := tokenPath(address)
		if err == nil {
			err = localfile.Write(path, []byte(g.token))
		}
		if err != nil {
			return remove, fmt.Errorf("writing the token for %s: %w", address, err)
		}
		written = append(written, path)
	}
	return remove, nil
}

// FindToken returns the token of the server that this user runs at host:port, or "" if there is none. The token may be sent only
// to the returned address: localhost stands for two addresses, and somebody else may listen on the other one.
func FindToken(hostPort string) (token, address string) {
	candidates := []string{hostPort}
	if host, port, _ := net.SplitHostPort(hostPort); host == "localhost" {
		candidates = []string{"127.0.0.1:" + port, "[::1]:" + port}
	}

	for _, candidate := range candidates {
		parsed, err := netip.ParseAddrPort(candidate)
		if err != nil || !parsed.Addr().IsLoopback() {
			continue
		}
		path, err := tokenPath(parsed.String())
		if err != nil {
			continue
		}
		if content, err := os.ReadFile(path); err == nil {
			return string(content), parsed.String()
		}
	}
	return "", hostPort
}

// Transport adds the server's token, if there is one, to requests that have no credentials.
type Transport struct{ *http.Transport }

// RoundTrip implements [http.RoundTripper].
func (t Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if token, address := FindToken(request.URL.Host); token != "" && request.Header.Get("Authorization") == "" {
		request = request.Clone(request.Context())
		request.SetBasicAuth(TokenUser, token)
		if request.URL.Scheme == "http" { // with https, the certificate says whose server it is
			request.URL.Host = address
		}
	}
	return t.Transport.RoundTrip(request)
}
