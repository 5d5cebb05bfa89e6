package peer

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/worker/errs"
)

// ForwardedHeader is on every call of one of our workers to another. Its value is "v1", a Claim as JSON, and a signature, with
// spaces between them. The last two are in base64. The signature covers the claim, the method, the path and the query.
const ForwardedHeader = "X-Penstock-Forwarded"

const (
	// maxClockSkew is how far the time of a call may be from that of the worker that gets it.
	maxClockSkew = time.Minute

	// maxNonces limits how many calls a Verifier remembers.
	maxNonces = 200_000
)

// Caller is the client for which a worker makes a call.
type Caller struct {
	User      string     `json:"user"`
	Roles     []string   `json:"roles,omitempty"` // from its token
	Mechanism string     `json:"mechanism,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	IsLocal   bool       `json:"local,omitempty"` // it is the worker itself, or a client of its local socket
}

// Self is the caller of the calls that a worker makes for no client.
var Self = Caller{User: "worker", IsLocal: true}

// Claim is what a worker says about a call that it makes.
type Claim struct {
	Caller
	To       string `json:"to"`   // the id of the worker that is called
	Time     int64  `json:"time"` // in Unix milliseconds
	Key      int64  `json:"key"`  // when the session key was made, in Unix milliseconds
	Nonce    string `json:"nonce"`
	BodyHash []byte `json:"body"` // SHA-256
}

// IsAbout reports whether a body is the one that was signed.
func (c Claim) IsAbout(body []byte) bool {
	hash := sha256.Sum256(body)
	return bytes.Equal(c.BodyHash, hash[:])
}

// SignForwarded adds ForwardedHeader to a request. The request can be sent once.
func (k Key) SignForwarded(request *http.Request, body []byte, caller Caller, now time.Time) {
	hash := sha256.Sum256(body)
	claim, _ := json.Marshal(Claim{ // all its fields can be encoded
		Caller:   caller,
		To:       request.URL.Host,
		Time:     now.UnixMilli(),
		Key:      k.Created.UnixMilli(),
		Nonce:    rand.Text(),
		BodyHash: hash[:],
	})

	encoded := base64.RawURLEncoding.EncodeToString(claim)
	request.Header.Set(ForwardedHeader, "v1 "+encoded+" "+k.forwardedSignature(request, encoded))
}

// forwardedSignature returns the signature of a call. The text that is signed is never JSON, so no signature of Kafka
// Connect's can be used in its place.
func (k Key) forwardedSignature(request *http.Request, claim string) string {
	text := fmt.Appendf(nil, "%s v1 %q %q %q %q",
		ForwardedHeader, request.Method, request.URL.EscapedPath(), request.URL.RawQuery, claim)
	return base64.RawURLEncoding.EncodeToString(signature("HmacSHA256", k, text))
}

// Verifier checks the calls that one worker gets. It is safe for concurrent use.
type Verifier struct {
	workerID  string
	startedAt time.Time

	mu      sync.Mutex
	nonces  map[string]time.Time // of the calls that were accepted, with when they are too old anyway
	sweptAt time.Time
}

// NewVerifier returns the verifier of a worker that starts now.
func NewVerifier(workerID string, now time.Time) *Verifier {
	return &Verifier{workerID: workerID, startedAt: now.Truncate(time.Millisecond), nonces: map[string]time.Time{}}
}

// Verify returns the claim in the ForwardedHeader of a request. It does not read the body: the caller has to check that with
// Claim.IsAbout. If the error is of kind errs.NotReady, the sender may sign the call again and repeat it.
func (v *Verifier) Verify(k Key, request *http.Request, now time.Time) (Claim, error) {
	parts := strings.Split(request.Header.Get(ForwardedHeader), " ")
	if len(parts) != 3 || parts[0] != "v1" {
		return Claim{}, refusal("is malformed")
	}
	var claim Claim
	if decoded, err := base64.RawURLEncoding.DecodeString(parts[1]); err != nil || json.Unmarshal(decoded, &claim) != nil {
		return Claim{}, refusal("is malformed")
	}

	switch signedAt := time.UnixMilli(claim.Time); {
	case k.Secret == nil || claim.Key != k.Created.UnixMilli():
		return Claim{}, errs.Errorf(errs.NotReady, "The two workers do not have the same session key yet")
	case !hmac.Equal([]byte(parts[2]), []byte(k.forwardedSignature(request, parts[1]))):
		return Claim{}, refusal("has a signature that does not hold")
	case claim.To != v.workerID:
		return Claim{}, refusal("is meant for the worker " + claim.To)
	case now.Sub(signedAt).Abs() > maxClockSkew:
		return Claim{}, refusal("is too old, or the clocks of the workers differ by more than a minute")
	case signedAt.Before(v.startedAt): // an earlier process may have answered it
		return Claim{}, errs.Errorf(errs.NotReady, "The call was signed before this worker started")
	}
	return claim, v.remember(claim.Nonce, now)
}

// remember returns an error if a nonce was used before.
func (v *Verifier) remember(nonce string, now time.Time) error {
	v.mu.Lock()
	defer v.mu.Unlock()

	if now.Sub(v.sweptAt) > maxClockSkew/4 {
		maps.DeleteFunc(v.nonces, func(_ string, until time.Time) bool { return now.After(until) })
		v.sweptAt = now
	}

	if _, isUsed := v.nonces[nonce]; isUsed {
		return refusal("was used before")
	}
	if len(v.nonces) >= maxNonces {
		return errs.Errorf(errs.NotReady, "This worker gets too many calls from other workers")
	}
	v.nonces[nonce] = now.Add(2 * maxClockSkew)
	return nil
}

func refusal(why string) error {
	return errs.Errorf(errs.Forbidden, "The header %s %s", ForwardedHeader, why)
}
