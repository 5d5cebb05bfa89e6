package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// Schemes are the ways in which other services prove that a request is theirs.
var Schemes = []string{"standard", "github", "gitlab", "stripe", "token"}

// ErrUnverified means that no secret fits a request.
var ErrUnverified = errors.New("the signature or the token is missing or wrong, or its timestamp is more than 5 minutes off")

const tolerance = 5 * time.Minute

// Request is a call of another service.
type Request struct {
	Header http.Header
	Body   []byte // as it was sent
}

// Verify returns ErrUnverified unless one of the secrets fits a request.
func (r Request) Verify(scheme string, secrets []string, now time.Time) error {
	for _, secret := range secrets {
		expected, given := r.proofs(scheme, secret, now)
		isExpected := func(proof string) bool { return hmac.Equal([]byte(proof), []byte(expected)) }
		if secret != "" && slices.ContainsFunc(given, isExpected) {
			return nil
		}
	}
	return ErrUnverified
}

// proofs returns what the holder of a secret would send, and what the request has in its place.
func (r Request) proofs(scheme, secret string, now time.Time) (expected string, given []string) {
	switch scheme {
	case "github":
		return "sha256=" + hex.EncodeToString(digest([]byte(secret), "", r.Body)), r.Header.Values("X-Hub-Signature-256")
	case "gitlab":
		return secret, r.Header.Values("X-Gitlab-Token")
	case "token":
		return secret, r.Header.Values("X-Webhook-Token")

	case "standard":
		timestamp := r.Header.Get(timestampHeader)
		if key, err := Key(secret); err == nil && isRecent(timestamp, now) {
			expected = standardSignature(key, r.Header.Get(idHeader), timestamp, r.Body)
			return expected, strings.Fields(r.Header.Get(signatureHeader))
		}

	case "stripe":
		parts := strings.Split(r.Header.Get("Stripe-Signature"), ",")
		if timestamp, isFirst := strings.CutPrefix(parts[0], "t="); isFirst && isRecent(timestamp, now) {
			return "v1=" + hex.EncodeToString(digest([]byte(secret), timestamp+".", r.Body)), parts
		}
	}
	return "", nil
}

func isRecent(timestamp string, now time.Time) bool {
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	return err == nil && now.Add(-tolerance).Unix() <= seconds && seconds <= now.Add(tolerance).Unix()
}

// Events returns the events of a request. The services that have a scheme of their own send no CloudEvents, so with those the
// headers of one, which no signature covers, are ignored.
func (r Request) Events(scheme, source string, now time.Time) ([]cloudevent.Parsed, error) {
	isCloudEvent := r.Header.Get("Ce-Specversion") != "" || strings.Contains(r.Header.Get("Content-Type"), "cloudevents")
	if isCloudEvent && (scheme == "standard" || scheme == "token") {
		return cloudevent.ParseRequest(r.Header, r.Body)
	}
	if len(r.Body) > cloudevent.MaxBytes {
		return nil, fmt.Errorf("%w: it may have %d MiB", cloudevent.ErrTooLarge, cloudevent.MaxBytes>>20)
	}

	e, err := r.Event(scheme, source, now)
	return []cloudevent.Parsed{{Event: e, Err: err}}, nil
}

// Event returns the event of a request that is no CloudEvent itself. Its data is the body, which must be JSON.
func (r Request) Event(scheme, source string, now time.Time) (cloudevent.Event, error) {
	if err := rawjson.Check(r.Body); err != nil {
		return cloudevent.Event{}, fmt.Errorf("%w; set the sender's content type to application/json", err)
	}

	var id, eventType string
	switch scheme {
	case "github":
		id, eventType = r.Header.Get("X-Github-Delivery"), "com.github."+r.Header.Get("X-Github-Event")
		if action := r.member("action"); action != "" {
			eventType += "." + action
		}
	case "gitlab":
		id, eventType = r.Header.Get("X-Gitlab-Event-Uuid"), "com.gitlab."+r.member("object_kind")
	case "stripe":
		id, eventType = r.member("id"), "com.stripe."+r.member("type")
	default:
		id, eventType = cmp.Or(r.Header.Get(idHeader), r.member("id")), cmp.Or(r.member("type"), "penstock.webhook")
	}

	e := cloudevent.New(cmp.Or(id, rand.Text()), source, eventType).With("time", now.UTC().Format(time.RFC3339Nano))
	e = e.WithData(cloudevent.JSONType, r.Body)
	return e, e.Check()
}

// member returns a string at the top of the body, or "".
func (r Request) member(wanted string) string {
	for name, value := range rawjson.Members(rawjson.Trim(r.Body)) {
		if string(name) == wanted && value[0] == '"' {
			return string(rawjson.Text(value))
		}
	}
	return ""
}
