package login

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/format/textfile"
)

const (
	maxKeySetBytes = 1 << 20
	maxKeys        = 100
	fetchTimeout   = 5 * time.Second

	// fetchPause is the least time between two fetches, since any client can send a token with an unknown key.
	fetchPause = 30 * time.Second

	// firstFetchPause is the pause between fetches until the first one has succeeded.
	firstFetchPause = 2 * time.Second
)

// keySet has the public keys of an issuer. While the issuer is away, those that are known go on serving.
type keySet struct {
	address *url.URL
	client  *http.Client
	maxAge  time.Duration
	log     *slog.Logger

	mu        sync.Mutex
	keys      []jose.JSONWebKey
	fetchedAt time.Time     // of the keys
	triedAt   time.Time     // of the last attempt
	fetching  chan struct{} // is closed when the fetch under way has ended; nil: there is none
}

func newKeySet(address, authorities string, maxAge time.Duration, log *slog.Logger) (*keySet, error) {
	parsed, err := url.Parse(address)
	if err != nil || !isSafeAddress(parsed) {
		return nil, fmt.Errorf("%s must begin with https:// or file:, or be an address of this machine", JWKSKey)
	}

	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if authorities != "" {
		config.RootCAs = x509.NewCertPool()
		if err := (keystore.Store{Path: authorities}).AddAuthorities(config.RootCAs); err != nil {
			return nil, fmt.Errorf("%s %s can't be read: %w", jwksAuthorityKey, authorities, err)
		}
	}

	client := &http.Client{
		Timeout:       fetchTimeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &keySet{address: parsed, client: client, maxAge: maxAge, log: log}, nil
}

// isSafeAddress reports whether nobody on the network can replace the keys that come from an address.
func isSafeAddress(address *url.URL) bool {
	ip, _ := netip.ParseAddr(address.Hostname())
	isLoopback := ip.IsLoopback() || address.Hostname() == "localhost"
	return address.Scheme == "https" || address.Scheme == "file" || address.Scheme == "http" && isLoopback
}

// find returns the keys with an id, or all keys for "". It waits for the issuer if it knows none, or if they
// are old and the issuer has answered the last time.
func (s *keySet) find(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	keys, fetching := s.findKnown(id)
	if fetching != nil && (len(keys) == 0 || s.expectsNewerKeys()) {
		select {
		case <-fetching:
			keys, _ = s.findKnown(id)
		case <-ctx.Done():
		}
	}

	if len(keys) == 0 {
		return nil, errors.New("the key of the token is not among those from " + JWKSKey)
	}
	return keys, nil
}

func (s *keySet) expectsNewerKeys() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.fetchedAt) > s.maxAge && s.triedAt.Equal(s.fetchedAt)
}

// findKnown also begins a fetch if one is due.
func (s *keySet) findKnown(id string) (keys []jose.JSONWebKey, fetching <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, key := range s.keys {
		if key.KeyID == id || id == "" {
			keys = append(keys, key)
		}
	}

	pause := min(fetchPause, s.maxAge)
	if s.fetchedAt.IsZero() {
		pause = firstFetchPause
	}
	isDue := len(keys) == 0 || time.Since(s.fetchedAt) > s.maxAge
	if isDue && s.fetching == nil && time.Since(s.triedAt) > pause {
		s.fetching = make(chan struct{})
		go s.refresh()
	}

	const maxTries = 5 // a token without an id must not cost a hundred signatures
	return keys[:min(len(keys), maxTries)], s.fetching
}

func (s *keySet) refresh() {
	keys, err := s.fetch()
	if err != nil {
		s.log.Error("the keys of the token issuer can't be read; those that are known go on serving",
			"key", JWKSKey, "error", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.triedAt = time.Now()
	if err == nil {
		s.keys, s.fetchedAt = keys, s.triedAt
	}
	close(s.fetching)
	s.fetching = nil
}

func (s *keySet) fetch() (keys []jose.JSONWebKey, err error) {
	body, err := s.open()
	if err != nil {
		return nil, err
	}
	defer body.Close()

	content, err := io.ReadAll(io.LimitReader(body, maxKeySetBytes))
	if err != nil {
		return nil, err
	}
	var document struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(textfile.Decode(content), &document); err != nil {
		return nil, fmt.Errorf("it is no JSON Web Key Set of up to %d bytes: %w", maxKeySetBytes, err)
	}
	for _, encoded := range document.Keys[:min(len(document.Keys), maxKeys)] {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(encoded) == nil && key.IsPublic() && key.Use != "enc" { // others are for other purposes
			keys = append(keys, key)
		}
	}

	if len(keys) == 0 {
		return nil, errors.New("it has no public key for signatures")
	}
	return keys, nil
}

func (s *keySet) open() (io.ReadCloser, error) {
	if s.address.Scheme == "file" {
		return os.Open(s.address.Path)
	}

	response, err := s.client.Get(s.address.String()) //nolint:noctx // it serves all logins, and the client has a timeout
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("%s responded with %s", s.address.Redacted(), response.Status)
	}
	return response.Body, nil
}
