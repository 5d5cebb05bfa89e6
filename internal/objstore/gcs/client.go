package gcs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"google.golang.org/api/option"
	storage "google.golang.org/api/storage/v1"

	"github.com/penstockio/penstock/internal/objstore"
)

// Options say how a bucket is reached. Without any credentials, Google's application default credentials are used.
type Options struct {
	Endpoint string // empty: Google's

	Key         []byte // of a service account, as JSON
	KeyFile     string // has such a key
	Token       string // an access token
	IsAnonymous bool

	Transport http.RoundTripper
}

// Bucket implements [objstore.Bucket].
type Bucket struct {
	objects *storage.ObjectsService
	name    string
}

// New returns a bucket. It sends no request, and looks for no credentials yet.
func New(name string, o Options) (*Bucket, error) {
	transport := o.Transport
	if !o.IsAnonymous {
		transport = &authorizer{options: o}
	}

	options := []option.ClientOption{option.WithHTTPClient(&http.Client{Transport: storedBytes{transport}})}
	if o.Endpoint != "" {
		u, ok := objstore.ParseEndpoint(o.Endpoint)
		if !ok {
			return nil, errors.New("the endpoint must be http(s)://host:port")
		}
		options = append(options, option.WithEndpoint(strings.TrimSuffix(u.String(), "/storage/v1")+"/storage/v1/"))
	}

	service, err := storage.NewService(context.Background(), options...)
	if err != nil {
		return nil, fmt.Errorf("making a client of Google Cloud Storage: %w", err)
	}
	return &Bucket{objects: service.Objects, name: name}, nil
}

// storedBytes asks for objects as they are stored. The store would otherwise unpack one that has the Content-Encoding gzip, and
// ignore its ranges. The library does not let a call set that header.
type storedBytes struct{ next http.RoundTripper }

func (t storedBytes) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Query().Get("alt") == "media" {
		request = request.Clone(request.Context())
		request.Header.Set("Accept-Encoding", "gzip")
	}
	return t.next.RoundTrip(request)
}

// authorizer adds an access token to requests. It forgets a token that the store refuses, since that may have been revoked, or have
// expired by the store's clock.
type authorizer struct {
	options Options

	mu     sync.Mutex
	tokens oauth2.TokenSource // nil until it is needed
}

// credentialsError says that there are no credentials, or that Google refuses them.
type credentialsError struct{ error }

func (a *authorizer) RoundTrip(request *http.Request) (*http.Response, error) {
	token, isFresh, err := a.token()
	if err != nil {
		if request.Body != nil {
			_ = request.Body.Close() // it was only to be read
		}
		return nil, err
	}

	request = request.Clone(request.Context())
	token.SetAuthHeader(request)
	response, err := a.options.Transport.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tokens = nil; isFresh {
		return response, nil
	}
	return nil, errors.Join(errExpiredToken, response.Body.Close())
}

var errExpiredToken = errors.New("the store no longer takes the access token")

// token returns a token, and reports whether it is the first of its source.
func (a *authorizer) token() (_ *oauth2.Token, isFresh bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if isFresh = a.tokens == nil; isFresh {
		if a.tokens, err = a.options.findTokens(); err != nil {
			return nil, false, credentialsError{fmt.Errorf("finding the credentials for Google Cloud Storage: %w", err)}
		}
	}

	token, err := a.tokens.Token()
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refusal.Response != nil {
		if status := refusal.Response.StatusCode; !objstore.NewError(status, err).Is(objstore.ErrUnavailable) {
			err = credentialsError{err}
		}
	}
	return token, isFresh, err
}

func (o Options) findTokens() (_ oauth2.TokenSource, err error) {
	const timeout = 10 * time.Second
	ctx := context.WithValue(context.Background(), oauth2.HTTPClient, &http.Client{Transport: o.Transport, Timeout: timeout})
	if o.Token != "" {
		return oauth2.StaticTokenSource(&oauth2.Token{AccessToken: o.Token}), nil
	}

	if o.KeyFile != "" {
		if o.Key, err = os.ReadFile(o.KeyFile); err != nil {
			return nil, err
		}
	}
	if len(o.Key) == 0 {
		return google.DefaultTokenSource(ctx, storage.DevstorageReadWriteScope)
	}

	// Other kinds of credentials can name programs to run, so they may only come from the machine.
	account, err := google.JWTConfigFromJSON(o.Key, storage.DevstorageReadWriteScope)
	if err != nil {
		return nil, errors.New("the key is not the JSON of a service account's key")
	}
	return account.TokenSource(ctx), nil
}
