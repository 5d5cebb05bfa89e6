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

	"github.com/penstockio/penstock/internal/errs"
)

// ForwardedHeader is on every call of one of our workers to another. Its value is "v1", a Claim as JSON, and a signature, with
// spaces between them. The last two are in base64. The signature covers the claim, the method, the path and the query.
const ForwardedHeader = "X-Penstock-Forwarded"

const (
	// maxClockSkew is how far the time of a call may be from that of the worker that gets it.
	maxClockSkew = time.Minute

	// These limit how many calls a Verifier remembers. Once it has sharedNonces, the rest is kept for the workers
	// themselves, and for users who have made few calls.
	maxNonces        = 200_000
	sharedNonces     = 100_000
	maxNoncesForUser = 20_000
	fewNonces        = 200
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
	nonces  map[string]acceptedCall
	byUser  map[string]int // how many of those each user has made
	sweptAt time.Time
}

type acceptedCall struct {
	user  string    // "" for a local caller
	until time.Time // when it is too old anyway
}

// NewVerifier returns the verifier of a worker that starts now.
func NewVerifier(workerID string, now time.Time) *Verifier {
	return &Verifier{
		workerID:  workerID,
		startedAt: now.Truncate(time.Millisecond),
		nonces:    map[string]acceptedCall{},
		byUser:    map[string]int{},
	}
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
		return Claim{}, errs.Errorf(errs.NotReady, "The request was signed before this worker started")
	}
	return claim, v.remember(claim, now)
}

// remember returns an error if the nonce of a call was used before, or if there is no room for it.
func (v *Verifier) remember(claim Claim, now time.Time) error {
	v.mu.Lock()
	defer v.mu.Unlock()

	if now.Sub(v.sweptAt) > maxClockSkew/4 {
		v.sweep(now)
	}
	if _, isUsed := v.nonces[claim.Nonce]; isUsed {
		return refusal("was used before")
	}

	user, share := claim.User, maxNoncesForUser
	switch {
	case claim.IsLocal:
		user, share = "", maxNonces
	case len(v.nonces) >= sharedNonces:
		share = fewNonces
	}
	if len(v.nonces) >= maxNonces || v.byUser[user] >= share {
		return errs.Errorf(errs.NotReady, "This worker gets too many requests from other workers for %.300s", claim.User)
	}

	v.nonces[claim.Nonce] = acceptedCall{user, now.Add(2 * maxClockSkew)}
	v.byUser[user]++
	return nil
}

func (v *Verifier) sweep(now time.Time) {
	maps.DeleteFunc(v.nonces, func(_ string, call acceptedCall) bool { return now.After(call.until) })
	v.byUser, v.sweptAt = map[string]int{}, now
	for _, call := range v.nonces {
		v.byUser[call.user]++
	}
}

func refusal(why string) error {
	return errs.Errorf(errs.Forbidden, "The header %s %s", ForwardedHeader, why)
}
