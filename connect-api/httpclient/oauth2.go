package httpclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

// OAuth2 gets access tokens by the grant client_credentials, and keeps each for most of its lifetime. It is safe for
// concurrent use, and must not be copied after its first.
type OAuth2 struct {
	Client                 Client
	TokenURL               string
	ClientID, ClientSecret string     // sent by basic authentication, unless ClientID is empty
	Form                   url.Values // further parameters, such as scope; they may replace grant_type
	TokenMember            string     // of the response; empty: access_token

	mu      sync.Mutex
	token   string
	renewAt time.Time // zero: when a server rejects the token
}

// ErrNoToken is wrapped by the error for a successful response without a usable token.
var ErrNoToken = errors.New("the response has no token")

// Token returns an access token. If the provider responds with an error, the result wraps a [*StatusError].
func (o *OAuth2) Token(ctx context.Context) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.token == "" || !o.renewAt.IsZero() && time.Now().After(o.renewAt) {
		if err := o.fetch(ctx); err != nil {
			return "", fmt.Errorf("getting an OAuth 2 token: %w", err)
		}
	}
	return o.token, nil
}

// Reject notes that a server has refused a token, so that it is not used again.
func (o *OAuth2) Reject(token string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.token == token {
		o.token = ""
	}
}

func (o *OAuth2) fetch(ctx context.Context) error {
	form := url.Values{"grant_type": {"client_credentials"}}
	maps.Copy(form, o.Form)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, o.TokenURL, strings.NewReader(form.Encode()))
	if err != nil {
		return causeOf(ctx, err)
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if o.ClientID != "" {
		request.SetBasicAuth(o.ClientID, o.ClientSecret)
	}

	response, err := o.Client.Do(request)
	if err == nil {
		err = response.Err()
	}
	if err != nil {
		return err
	}

	var members map[string]any
	_ = json.Unmarshal(response.Body, &members) // its error could quote the token
	member := cmp.Or(o.TokenMember, "access_token")
	token, _ := members[member].(string)
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r > '~' }) {
		return fmt.Errorf("%w in the member %s", ErrNoToken, member)
	}

	o.token, o.renewAt = token, time.Time{}
	if seconds, _ := strconv.ParseFloat(fmt.Sprint(members["expires_in"]), 64); seconds > 0 { // some send it as text
		const usedShare, longest = 0.8, 24 * 60 * 60
		o.renewAt = time.Now().Add(time.Duration(min(seconds, longest) * usedShare * float64(time.Second)))
	}
	return nil
}
