package kafkaclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/format/textfile"
)

// Kafka's settings for OAUTHBEARER. The last three may also be options of the login module.
const (
	TokenURLKey     = "sasl.oauthbearer.token.endpoint.url"
	ClientIDKey     = "sasl.oauthbearer.client.credentials.client.id"
	ClientSecretKey = "sasl.oauthbearer.client.credentials.client.secret"
	ScopeKey        = "sasl.oauthbearer.scope"
)

const (
	tokenTimeout  = 10 * time.Second
	maxTokenBytes = 64 << 10
)

// tokenSource gets the tokens of one client: from a file, or from an identity provider by the grant client_credentials.
type tokenSource struct {
	endpoint    *url.URL
	id, secret  string
	scope       string
	extensions  map[string]string
	authorities *x509.CertPool // trusted besides those of the system; may be nil

	mu      sync.Mutex
	token   string
	renewAt time.Time
}

// newOAuthMechanism returns the mechanism OAUTHBEARER for a client's settings. It does not get a token yet.
func newOAuthMechanism(settings map[string]string) (_ sasl.Mechanism, err error) {
	var options map[string]string
	if jaas := settings[JAASKey]; jaas != "" {
		if _, options, err = parseLoginModule(jaas); err != nil {
			return nil, err
		}
	}

	s := &tokenSource{
		id:         cmp.Or(settings[ClientIDKey], options["clientId"]),
		secret:     cmp.Or(settings[ClientSecretKey], options["clientSecret"]),
		scope:      cmp.Or(settings[ScopeKey], options["scope"]),
		extensions: map[string]string{},
	}
	for option, value := range options {
		if name, isExtension := strings.CutPrefix(option, "extension_"); isExtension {
			s.extensions[name] = value
		}
	}

	s.endpoint, err = url.Parse(strings.TrimSpace(settings[TokenURLKey]))
	switch {
	case err != nil || s.endpoint.Scheme != "file" && s.endpoint.Scheme != "https" && s.endpoint.Scheme != "http":
		return nil, fmt.Errorf("sasl.mechanism=OAUTHBEARER needs %s: the URL of an identity provider's token endpoint, "+
			"or file:/path of a token", TokenURLKey)
	case s.endpoint.Scheme != "file" && (s.id == "" || s.secret == ""):
		return nil, fmt.Errorf("sasl.mechanism=OAUTHBEARER needs %s and %s, or clientId and clientSecret in %s",
			ClientIDKey, ClientSecretKey, JAASKey)
	}

	if s.authorities, err = keystore.Authorities(settings); err != nil {
		return nil, err
	}
	return oauth.Oauth(s.auth), nil
}

func (s *tokenSource) auth(ctx context.Context) (oauth.Auth, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var err error
	if s.endpoint.Scheme == "file" {
		err = s.readFile()
	} else if !time.Now().Before(s.renewAt) {
		err = s.fetch(ctx)
	}
	if err != nil {
		return oauth.Auth{}, fmt.Errorf("getting a token from %s (%s): %w", s.endpoint.Redacted(), TokenURLKey, err)
	}
	return oauth.Auth{Token: s.token, Extensions: s.extensions}, nil
}

// readFile reads the token for each login, since somebody else renews it.
func (s *tokenSource) readFile() error {
	file, err := os.Open(s.endpoint.Path)
	if err != nil {
		return err
	}
	defer file.Close()

	content, err := io.ReadAll(io.LimitReader(file, maxTokenBytes))
	s.token = strings.TrimSpace(string(textfile.Decode(content)))
	return err
}

func (s *tokenSource) fetch(ctx context.Context) error {
	form := url.Values{"grant_type": {"client_credentials"}}
	if s.scope != "" {
		form.Set("scope", s.scope)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.endpoint.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.SetBasicAuth(s.id, s.secret)

	response, err := s.send(request, s.authorities)
	if _, isUntrusted := errors.AsType[x509.UnknownAuthorityError](err); isUntrusted && s.authorities != nil {
		request.Body, _ = request.GetBody() // it can't fail for a string
		response, err = s.send(request, nil)
	}
	if err != nil {
		return errors.Unwrap(err) // without the URL
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it responds with the status %d: check the client's id, secret and scope", response.StatusCode)
	}

	var answer struct {
		Token   string      `json:"access_token"`
		Seconds json.Number `json:"expires_in"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxTokenBytes)).Decode(&answer); err != nil || answer.Token == "" {
		return errors.New("its response has no access_token")
	}

	// A session ends with its token, so a new one should begin with a token that has much of its life left.
	seconds, _ := answer.Seconds.Int64() // without it, each login gets a new token
	s.token, s.renewAt = answer.Token, time.Now().Add(time.Duration(seconds)*time.Second/2)
	return nil
}

func (s *tokenSource) send(request *http.Request, authorities *x509.CertPool) (*http.Response, error) {
	client := &http.Client{
		Timeout: tokenTimeout,
		Transport: &http.Transport{
			Proxy:             http.ProxyFromEnvironment,
			TLSClientConfig:   &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12},
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return client.Do(request)
}
