// Package client calls an external schema registry that has the interface of Confluent's.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/runtime/schemas"
)

// Config says where the registry is, and how to log in.
type Config struct {
	URLs []string // alternative addresses of the same registry

	User     string // for basic authentication; optional
	Password string
	Token    string // for bearer authentication; optional

	TLS *tls.Config // nil means the system's defaults

	Timeout time.Duration // for each request; 0 means 15 s

	Allowlist *httpclient.Allowlist // the hosts that may be called; nil means any
}

// Client calls an external registry. It is safe for concurrent use.
type Client struct {
	registry *sr.Client
	urls     string // for errors, without passwords
}

var _ schemas.Registry = (*Client)(nil)

// New returns a client. It connects with the first call.
func New(cfg Config) (*Client, error) {
	var urls, shown []string
	for _, text := range cfg.URLs {
		parsed, err := url.Parse(strings.TrimSpace(text))
		if err != nil || !isHTTP(parsed) {
			return nil, fmt.Errorf("schema.registry.url must be a list of URLs such as http://localhost:8081; " +
				"one of them is not")
		}
		if err := cfg.Allowlist.CheckURL(parsed.String()); err != nil {
			return nil, fmt.Errorf("schema.registry.url: %w", err)
		}
		if parsed.User != nil && cfg.User == "" {
			cfg.User = parsed.User.Username()
			cfg.Password, _ = parsed.User.Password()
		}
		parsed.User = nil
		urls = append(urls, parsed.String())
		shown = append(shown, parsed.Scheme+"://"+parsed.Host) // paths and queries can have secrets
	}

	const connectTimeout = 5 * time.Second
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     cfg.TLS,
		TLSHandshakeTimeout: 5 * time.Second,
		MaxIdleConnsPerHost: 1,
		IdleConnTimeout:     30 * time.Second,

		MaxResponseHeaderBytes: maxHeaderSize,
	}
	cfg.Allowlist.Restrict(transport, connectTimeout)

	options := []sr.ClientOpt{
		sr.URLs(urls...),
		sr.UserAgent("penstock"),
		sr.HTTPClient(&http.Client{Timeout: cmp.Or(cfg.Timeout, 15*time.Second), Transport: limitedTransport{transport}}),
	}
	if cfg.User != "" {
		options = append(options, sr.BasicAuth(cfg.User, cfg.Password))
	}
	if cfg.Token != "" {
		options = append(options, sr.BearerToken(cfg.Token))
	}

	registry, err := sr.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Client{registry: registry, urls: strings.Join(shown, ",")}, nil
}

func isHTTP(u *url.URL) bool {
	return u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

// Check returns an error if the registry does not answer, or wants another login. Other refusals don't count, since
// registries differ in what they offer and allow.
func (c *Client) Check(ctx context.Context) error {
	_, err := c.registry.SupportedTypes(ctx)
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok && answer.StatusCode != http.StatusUnauthorized {
		return nil
	}
	return c.translateError(err)
}

// Register implements [schemas.Registry]. Registries before Confluent Platform 8 answer only the id, so the result has
// neither a number nor a GUID then.
func (c *Client) Register(
	ctx context.Context, subject string, s schemas.Schema, options schemas.RegisterOptions,
) (schemas.Version, error) {
	registered, err := c.create(ctx, subject, s, options.Normalize)
	if !options.AcceptIncompatible {
		return registered, err
	}

	// Other tasks can set and remove the subject's level at the same time, so one refusal is not final.
	const maxAttempts = 3
	for attempt := 0; attempt < maxAttempts && schemas.CodeOf(err) == schemas.Incompatible; attempt++ {
		if c.hasOwnLevel(ctx, subject) {
			registered, err = c.create(ctx, subject, s, options.Normalize)
		} else {
			registered, err = c.createUnchecked(ctx, subject, s, options.Normalize)
		}
	}
	return registered, err
}

// createUnchecked registers a schema without the compatibility check. The API has no option for that, so the subject has
// the level NONE for a moment. It must not have a level of its own before.
func (c *Client) createUnchecked(
	ctx context.Context, subject string, s schemas.Schema, normalize bool,
) (schemas.Version, error) {
	result := c.registry.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)
	if err := c.translateError(result[0].Err); err != nil {
		return schemas.Version{}, fmt.Errorf("setting the compatibility level of subject %s to NONE: %w", subject, err)
	}

	registered, createErr := c.create(ctx, subject, s, normalize)

	// The level must be removed even if the task is stopping. The HTTP client's timeout bounds the call.
	result = c.registry.ResetCompatibility(context.WithoutCancel(ctx), subject)
	err := c.translateError(result[0].Err)
	wasRemovedByOther := schemas.CodeOf(err) == schemas.SubjectNotFound || schemas.CodeOf(err) == schemas.SubjectHasNoLevel
	if err != nil && !wasRemovedByOther {
		return schemas.Version{}, fmt.Errorf("subject %s still has the compatibility level NONE "+
			"that was set to register a schema; remove it with DELETE /config/%s: %w",
			subject, url.PathEscape(subject), err)
	}
	return registered, createErr
}

func (c *Client) create(ctx context.Context, subject string, s schemas.Schema, normalize bool) (schemas.Version, error) {
	// CreateSchema would ask for all subjects that have the schema, and does not find the right one if the URL names a
	// context.
	path := "/subjects/" + url.PathEscape(subject) + "/versions"
	if normalize {
		path += "?normalize=true"
	}

	var answer sr.SubjectSchema
	if err := c.registry.Do(ctx, http.MethodPost, path, toWire(s), &answer); err != nil {
		return schemas.Version{}, c.translateError(err)
	}

	if err := c.checkSize(answer); err != nil {
		return schemas.Version{}, err
	}

	s.RuleSet = ruleSet(answer.SchemaRuleSet)
	return schemas.Version{
		Schema:  s,
		Subject: subject,
		Version: answer.Version,
		ID:      answer.ID,
		GUID:    answer.GUID,
	}, nil
}

// hasOwnLevel reports whether a compatibility level was set for the subject itself. If that can't be found out, it
// returns true, so that nothing is changed.
func (c *Client) hasOwnLevel(ctx context.Context, subject string) bool {
	result := c.registry.Compatibility(ctx, subject)
	return schemas.CodeOf(c.translateError(result[0].Err)) != schemas.SubjectHasNoLevel
}

func withNormalize(ctx context.Context, normalize bool) context.Context {
	if !normalize {
		return ctx
	}
	return sr.WithParams(ctx, sr.Normalize)
}

// Lookup implements [schemas.Registry].
func (c *Client) Lookup(ctx context.Context, subject string, s schemas.Schema, normalize bool) (schemas.Version, error) {
	found, err := c.registry.LookupSchema(withNormalize(ctx, normalize), subject, toWire(s))
	return fromWire(found), cmp.Or(c.translateError(err), c.checkSize(found))
}

// ByID implements [schemas.Registry].
func (c *Client) ByID(ctx context.Context, id int, subject string) (schemas.Schema, error) {
	if subject != "" {
		ctx = sr.WithParams(ctx, sr.Subject(subject))
	}
	found, err := c.registry.SchemaByID(ctx, id)
	answer := sr.SubjectSchema{Schema: found}
	return fromWire(answer).Schema, c.checkFound(answer, err)
}

// ByGUID implements [schemas.Registry].
func (c *Client) ByGUID(ctx context.Context, guid string) (schemas.Schema, error) {
	found, err := c.registry.SchemaByGUID(ctx, guid)
	return fromWire(found).Schema, c.checkFound(found, err)
}

// ByVersion implements [schemas.Registry].
func (c *Client) ByVersion(ctx context.Context, subject string, version int) (schemas.Version, error) {
	found, err := c.registry.SchemaByVersion(ctx, subject, version)
	return fromWire(found), c.checkFound(found, err)
}

// checkFound is like translateError, but also fails if the answer has no schema, or is too large.
func (c *Client) checkFound(found sr.SubjectSchema, err error) error {
	if err == nil && found.Schema.Schema == "" {
		return fmt.Errorf("the response of %s has no schema: is it a schema registry?", c.urls)
	}
	return cmp.Or(c.translateError(err), c.checkSize(found))
}

// temporaryStatuses are the statuses of a registry that is busy or has a failure of its own.
var temporaryStatuses = []int{
	http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway,
	http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// translateError turns an error response into a [schemas.Error] with the registry's code. It adds the registry's
// address to other errors.
func (c *Client) translateError(err error) error {
	if err == nil {
		return nil
	}

	if errors.As(err, new(*http.MaxBytesError)) {
		return fmt.Errorf("the response of the schema registry at %s is longer than %d MB", c.urls, maxAnswerSize>>20)
	}

	var answer *sr.ResponseError
	if !errors.As(err, &answer) {
		var withURL *url.Error // repeats the whole URL, which can have secrets
		if errors.As(err, &withURL) {
			err = withURL.Err
		}
		return fmt.Errorf("calling the schema registry at %s: %w", c.urls, err)
	}

	code := schemas.Code(answer.ErrorCode)
	switch {
	case answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden:
		return schemas.Errorf(schemas.AccessDenied, "the schema registry at %s responded with %d: %.4000s (a login is only sent "+
			"with basic.auth.credentials.source=USER_INFO and basic.auth.user.info, with bearer.auth.token, or in the URL)",
			c.urls, answer.StatusCode, answer.Message)
	case answer.StatusCode == http.StatusConflict: // newer registries have another error code for it
		code = schemas.Incompatible
	case slices.Contains(temporaryStatuses, answer.StatusCode) && code < schemas.StoreFailed:
		code = schemas.StoreFailed // some registries repeat the status in the body
	case code == 0:
		code = schemas.Code(answer.StatusCode * 100)
	}
	return schemas.Errorf(code, "the schema registry at %s responded with %d: %.4000s", c.urls, answer.StatusCode, answer.Message)
}

func toWire(s schemas.Schema) sr.Schema {
	wire := sr.Schema{Schema: s.Text, Type: types[s.Type]}
	for _, r := range s.References {
		wire.References = append(wire.References, sr.SchemaReference(r))
	}
	return wire
}

func ruleSet(rules *sr.SchemaRuleSet) json.RawMessage {
	if rules == nil {
		return nil
	}
	text, _ := json.Marshal(rules) // can't fail: the rules were decoded from JSON
	return text
}

func fromWire(s sr.SubjectSchema) schemas.Version {
	version := schemas.Version{
		Schema:  schemas.Schema{Text: s.Schema.Schema, RuleSet: ruleSet(s.SchemaRuleSet)},
		Subject: s.Subject,
		Version: s.Version,
		ID:      s.ID,
		GUID:    s.GUID,
	}

	for ours, theirs := range types {
		if theirs == s.Type {
			version.Type = ours
		}
	}
	for _, r := range s.References {
		version.References = append(version.References, schemas.Reference(r))
	}
	return version
}

var types = map[schemas.Type]sr.SchemaType{
	schemas.Avro:     sr.TypeAvro,
	schemas.JSON:     sr.TypeJSON,
	schemas.Protobuf: sr.TypeProtobuf,
}
