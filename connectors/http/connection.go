package http

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// Version is the version of the connectors.
const Version = "0.1.0"

// Connection has the settings that the sink and the source share. Their names are Aiven's, and their old names Confluent's.
type Connection struct {
	connectapi.RawConfig

	Auth          string              `connect:"http.authorization.type,old_name=auth.type,default=none,one_of=none|static|basic|oauth2,importance=high" doc:"How requests are authenticated. If it is not set, http.headers.authorization implies static, except with a Java class name."`
	Authorization connectapi.Password `connect:"http.headers.authorization,default=" doc:"For static: the value of the header Authorization."`
	User          string              `connect:"connection.user,default=" doc:"For basic: the user."`
	Password      connectapi.Password `connect:"connection.password,default=" doc:"For basic: the password."`

	TokenURL     string              `connect:"oauth2.access.token.url,old_name=oauth2.token.url,default=" doc:"For oauth2: the token endpoint."`
	ClientID     string              `connect:"oauth2.client.id,default=" doc:"The client's id."`
	ClientSecret connectapi.Password `connect:"oauth2.client.secret,default=" doc:"The client's secret."`
	Scope        string              `connect:"oauth2.client.scope,default=" doc:"The scope to ask for."`
	ClientAuth   string              `connect:"oauth2.client.authorization.mode,old_name=oauth2.client.auth.mode,default=header,one_of=header|url,importance=low" doc:"Whether id and secret are sent by basic authentication, or in the form."`
	GrantType    string              `connect:"oauth2.grant.type,default=client_credentials,importance=low" doc:"The grant type."`
	TokenMember  string              `connect:"oauth2.response.token.property,old_name=oauth2.token.property,default=access_token,importance=low" doc:"The member of the response that has the token."`

	Headers         connectapi.Password `connect:"http.headers.additional,default=" doc:"Further headers, as NAME:VALUE,NAME:VALUE. They may have the same placeholders as the URL."`
	BarHeaders      connectapi.Password `connect:"headers,default=,importance=low" doc:"The same, separated by vertical bars."`
	HeaderSeparator string              `connect:"header.separator,default=,importance=low" doc:"Another separator for either."`

	Timeout int32         `connect:"http.timeout,default=30,min=1" doc:"Seconds for a request with its whole response."`
	Backoff time.Duration `connect:"retry.backoff.ms,default=3000,min=1" doc:"First pause after a failure without Retry-After. It doubles up to a minute."`

	ProxyHost string `connect:"http.proxy.host,default=,importance=low" doc:"Host of an HTTP proxy."`
	ProxyPort int32  `connect:"http.proxy.port,default=3128,min=1,max=65535,importance=low" doc:"Its port."`

	tlsconfig.Settings
	TrustsAll          bool                `connect:"http.ssl.trust.all.certs,default=false,importance=low" doc:"The same as tls.mode=require."`
	Truststore         string              `connect:"http.ssl.truststore.location,old_name=https.ssl.truststore.location,default=,importance=low" doc:"The same as tls.ca."`
	TruststorePassword connectapi.Password `connect:"http.ssl.truststore.password,default=,importance=low" doc:"The same as tls.ca.password."`
	ConfluentsPassword connectapi.Password `connect:"https.ssl.truststore.password,default=,importance=low" doc:"The same, by Confluent's name."`
}

// hasJavaClass reports whether the connector runs under the name of a Java connector, whose defaults it keeps.
func (c Connection) hasJavaClass() bool {
	return strings.Contains(c.Raw["connector.class"], "HttpSink")
}

// authType returns how requests are authenticated.
func (c Connection) authType() string {
	if c.Authorization != "" && c.Raw["http.authorization.type"] == "" && !c.hasJavaClass() {
		return "static"
	}
	return c.Auth
}

func (c Connection) idleKeys() []idlekeys.Condition {
	unless := func(auth string, keys ...string) idlekeys.Condition {
		return idlekeys.When(c.authType() != auth, "without http.authorization.type="+auth, keys...)
	}
	return []idlekeys.Condition{
		unless("static", "http.headers.authorization"),
		unless("basic", "connection.user", "connection.password"),
		unless("oauth2", "oauth2.access.token.url", "oauth2.client.id", "oauth2.client.secret", "oauth2.client.scope"),
		idlekeys.When(c.ProxyHost == "", "without http.proxy.host", "http.proxy.port"),
	}
}

func (c Connection) newBackoff() backoff.Backoff {
	return backoff.Backoff{First: c.Backoff, Max: max(c.Backoff, time.Minute)}
}

// header is a header of requests.
type header struct {
	name  string // canonical
	value *httpclient.Template
}

func newHeader(name, value string) (header, bool) {
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	isValid := httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value)
	return header{http.CanonicalHeaderKey(name), httpclient.HeaderTemplate(value)}, isValid
}

func (c Connection) headers() (headers []header, _ error) {
	texts := slices.Concat(
		strings.Split(string(c.Headers), cmp.Or(c.HeaderSeparator, ",")),
		strings.Split(string(c.BarHeaders), cmp.Or(c.HeaderSeparator, "|")),
	)

	for _, text := range texts {
		name, value, hasValue := strings.Cut(text, ":")
		if h, isValid := newHeader(name, value); isValid && hasValue {
			headers = append(headers, h)
		} else if strings.TrimSpace(text) != "" {
			return nil, connectapi.ConfigErrorf(c.headersKey(),
				"header %d is not NAME:VALUE; if a value has the separator in it, set header.separator", len(headers)+1)
		}
	}
	return headers, nil
}

// headersKey returns the setting that has the headers.
func (c Connection) headersKey() string {
	if c.Headers == "" {
		return "headers"
	}
	return "http.headers.additional"
}

// client sends authenticated requests. It is safe for concurrent use.
type client struct {
	http      httpclient.Client
	transport *http.Transport
	cfg       Connection
	oauth     *httpclient.OAuth2 // may be nil
}

// newClient checks the settings, and does not connect.
func (c Connection) newClient() (*client, error) {
	c.Auth = c.authType()
	if c.TrustsAll {
		c.TLSMode = "require"
	}
	c.TLSCA, c.TLSCAPassword = cmp.Or(c.Truststore, c.TLSCA), cmp.Or(c.TruststorePassword, c.ConfluentsPassword, c.TLSCAPassword)
	tlsConfig, err := c.TLSConfig()
	if err = errors.Join(err, c.checkAuth()); err != nil {
		return nil, err
	}

	timeout := time.Duration(c.Timeout) * time.Second
	transport := httpclient.NewTransport(tlsConfig, timeout)
	transport.MaxIdleConnsPerHost, transport.MaxResponseHeaderBytes = maxLanes, 1<<20
	if c.ProxyHost != "" {
		transport.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: net.JoinHostPort(c.ProxyHost, strconv.Itoa(int(c.ProxyPort)))})
	}

	hosts, err := httpclient.TenantAllowlist()
	if err != nil {
		return nil, err
	}
	hosts.Restrict(transport, timeout)

	k := &client{http: httpclient.Client{Transport: transport, Timeout: timeout}, transport: transport, cfg: c}
	if c.Auth == "oauth2" {
		k.oauth = c.newOAuth(k.http)
	}
	return k, nil
}

// checkHost returns an error if the worker does not allow the connector's owner to call the host of a URL. The transport
// would refuse the request too, but only when a task sends it. A URL that is not valid is left to other checks.
func checkHost(url string) error {
	hosts, err := httpclient.TenantAllowlist()
	if err != nil {
		return err
	}
	if err := hosts.CheckURL(url); errors.Is(err, httpclient.ErrNotAllowed) {
		return err
	}
	return nil
}

func (c Connection) checkAuth() error {
	needed := map[string][]string{
		"static": {"http.headers.authorization"},
		"basic":  {"connection.user"},
		"oauth2": {"oauth2.access.token.url", "oauth2.client.id", "oauth2.client.secret"},
	}
	for _, key := range needed[c.Auth] {
		if strings.TrimSpace(c.Raw[key]) == "" {
			return connectapi.ConfigErrorf(key, "http.authorization.type=%s needs it", c.Auth)
		}
	}

	if _, err := httpclient.URLTemplate(c.TokenURL); err != nil && c.Auth == "oauth2" {
		return connectapi.ConfigError("oauth2.access.token.url", err)
	}
	if err := checkHost(c.TokenURL); err != nil && c.Auth == "oauth2" {
		return connectapi.ConfigError("oauth2.access.token.url", err)
	}
	if !httpguts.ValidHeaderFieldValue(string(c.Authorization)) {
		return connectapi.ConfigErrorf("http.headers.authorization", "must not have line breaks or other control characters")
	}
	return nil
}

func (c Connection) newOAuth(client httpclient.Client) *httpclient.OAuth2 {
	o := &httpclient.OAuth2{Client: client, TokenURL: c.TokenURL, TokenMember: c.TokenMember}
	o.Form = url.Values{"grant_type": {c.GrantType}}
	if c.Scope != "" {
		o.Form.Set("scope", c.Scope)
	}

	if c.ClientAuth == "url" {
		o.Form.Set("client_id", c.ClientID)
		o.Form.Set("client_secret", string(c.ClientSecret))
	} else {
		o.ClientID, o.ClientSecret = c.ClientID, string(c.ClientSecret)
	}
	return o
}

// request is what a client sends.
type request struct {
	method, url string
	header      http.Header
	body        []byte
}

// do returns a response of any status but 401 and 403. An error is of the kind Transient if waiting may end it.
func (c *client) do(ctx context.Context, r request) (*httpclient.Response, error) {
	response, err := c.send(ctx, r)
	if err == nil && response.StatusCode == http.StatusUnauthorized && c.oauth != nil {
		response, err = c.send(ctx, r) // with a new token
	}

	if err == nil && isRateLimit(response) {
		return nil, connectapi.Retry(fmt.Errorf("%w, because of a rate limit", response.Err()), response.RetryAfter())
	}
	if err == nil && slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden}, response.StatusCode) {
		return nil, fmt.Errorf("%w: check http.authorization.type, the credentials and their privileges", response.Err())
	}
	return response, classify(err)
}

// isRateLimit reports whether a response of 403 stands for 429, as GitHub's does.
func isRateLimit(r *httpclient.Response) bool {
	return r.StatusCode == http.StatusForbidden && (r.Header.Get("Retry-After") != "" || r.Header.Get("X-Ratelimit-Remaining") == "0")
}

func (c *client) send(ctx context.Context, r request) (*httpclient.Response, error) {
	prepared, err := http.NewRequestWithContext(ctx, r.method, r.url, bytes.NewReader(r.body))
	if err != nil {
		return nil, errBadURL // err would quote it (I4)
	}
	prepared.Header = r.header.Clone()

	var token string
	switch c.cfg.Auth {
	case "static":
		prepared.Header.Set("Authorization", string(c.cfg.Authorization))
	case "basic":
		prepared.SetBasicAuth(c.cfg.User, string(c.cfg.Password))
	case "oauth2":
		if token, err = c.oauth.Token(ctx); err != nil {
			return nil, err
		}
		prepared.Header.Set("Authorization", "Bearer "+token)
	}

	response, err := c.http.Do(prepared)
	if err == nil && response.StatusCode == http.StatusUnauthorized && c.oauth != nil {
		c.oauth.Reject(token)
	}
	if err == nil && response.Err() != nil { // errors quote its start
		response.Body = withoutSecrets(response.Body, prepared)
	}
	return response, err
}

// withoutSecrets returns a body without what it repeats of the request's URL and headers (I4).
func withoutSecrets(body []byte, r *http.Request) []byte {
	const shortestSecret = 6 // hiding each "1" or "true" would garble the text

	secrets := []string{r.URL.Path, r.URL.EscapedPath(), r.URL.RawQuery}
	for parameter := range strings.SplitSeq(r.URL.RawQuery, "&") {
		value := parameter[strings.Index(parameter, "=")+1:]
		decoded, _ := url.QueryUnescape(value) // or it is empty
		secrets = append(secrets, value, decoded)
	}
	for name, values := range r.Header {
		if name == "Accept" || name == "Content-Type" {
			continue
		}
		for _, value := range values {
			secrets = append(secrets, value, value[strings.LastIndex(value, " ")+1:]) // a token without its scheme
		}
	}

	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // one may be a part of another
	for _, secret := range secrets {
		if len(secret) >= shortestSecret {
			body = bytes.ReplaceAll(body, []byte(secret), []byte(connectapi.Hidden))
		}
	}
	return body
}

var errBadURL = errors.New("the URL is not valid")

// classify adds the remedy to an error of send, or marks it as transient.
func classify(err error) error {
	status, isOfProvider := errors.AsType[*httpclient.StatusError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)

	switch {
	case err == nil, errors.Is(err, errBadURL), errors.Is(err, httpclient.ErrTooLarge), errors.Is(err, httpclient.ErrNotAllowed):
		return err
	case isOfProvider && status.IsTransient():
		return connectapi.Retry(err, status.RetryAfter)
	case isOfProvider, errors.Is(err, httpclient.ErrNoToken):
		return fmt.Errorf("%w: check the settings oauth2.*", err)
	case isUntrusted:
		return fmt.Errorf("%w: check the host's name, and tls.ca", err)
	case errors.Is(err, httpclient.ErrTimeout):
		err = fmt.Errorf("%w (http.timeout)", err)
	}
	return connectapi.Retry(err, 0)
}
