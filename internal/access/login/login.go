package login

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/audit"
)

// ErrFailed is the error of each login that fails. It may be shown to the client.
var ErrFailed = errors.New("the credentials are not valid")

// ErrTooManyFailures is returned instead of checking a password, if Config.LimitsFailures is set.
var ErrTooManyFailures = errors.New("too many logins from this address have failed; try again in a minute")

// Config is the configuration of an Authenticator.
type Config struct {
	Store  *access.Store
	Tokens *Tokens      // nil: no token is accepted
	Names  *NameMapping // nil: the user of a certificate is its distinguished name

	// LimitsFailures refuses passwords from an address that has sent too many wrong ones. It is for interfaces on which a
	// client can try many over one connection.
	LimitsFailures bool
}

// Authenticator checks logins. It is safe for concurrent use.
type Authenticator struct {
	cfg      Config
	failures failures            // wrong passwords, if LimitsFailures is set
	sleep    func(time.Duration) // tests replace it

	// A password takes milliseconds to check, so one that was right is remembered for a while. proofs has keyed hashes
	// of them, which are of no use outside this process.
	proofKey []byte
	mu       sync.Mutex
	proofs   map[string]proof // by user
	misses   failures         // passwords that were not the remembered one, and have not turned out to be right
}

type proof struct {
	hash  []byte
	until time.Time
	from  netip.Prefix
}

func (p proof) matches(hash []byte) bool {
	return time.Now().Before(p.until) && hmac.Equal(p.hash, hash)
}

const (
	proofTime = time.Minute
	maxProofs = 10_000

	maxGuessPause = 20 * time.Millisecond
)

// hashing limits how many passwords are checked at a time, to half the CPUs. A password that is wrong, or replaces the
// remembered password, keeps its turn for ten times as long as its check took, but at most maxGuessPause longer. The
// remembered password is not checked again. So neither guesses nor repeated logins take most of the CPUs.
var hashing = &turns{free: max(runtime.GOMAXPROCS(0)/2, 1)}

// New returns an authenticator.
func New(cfg Config) *Authenticator {
	return &Authenticator{cfg: cfg, sleep: time.Sleep, proofKey: []byte(rand.Text()), proofs: map[string]proof{}}
}

// AcceptsTokens reports whether an issuer of tokens is configured.
func (a *Authenticator) AcceptsTokens() bool { return a.cfg.Tokens != nil }

// Password logs a user in with a password. The mechanism is for the audit log.
func (a *Authenticator) Password(
	ctx context.Context, from access.Origin, mechanism, name, password string,
) (*access.Session, error) {
	if a.cfg.Store.RefusalOf(from) != nil {
		return a.WithoutUsers(from, ByPassword(password))
	}

	user, _ := a.cfg.Store.User(name)
	identity := access.Identity{User: name, Mechanism: mechanism, Epoch: user.Epoch}
	if a.isBlocked(from, name) {
		return nil, ErrTooManyFailures
	}

	hash := access.SCRAMSHA256.HMAC(a.proofKey, user.Epoch+"\x00"+password)
	recalled := a.recall(from, name, hash)
	if recalled == recalledRight {
		return a.begin(from, identity)
	}

	isRight, err := a.checkInTurn(ctx, from, user, attempt{name, password, hash})
	switch {
	case err != nil && recalled == recalledOther: // the client has learned that from having to wait
		a.countFailure(from, name)
		_ = a.failAs(from, identity, "the password is not remembered, and the login ended before it was checked")
		return nil, err
	case err != nil:
		return nil, err
	case !isRight:
		return nil, a.failPassword(from, identity)
	}

	if recalled == recalledOther {
		a.misses.remove(from.Address, name)
	}
	return a.begin(from, identity)
}

// attempt is a password that a client has sent for a name.
type attempt struct {
	name     string
	password string
	hash     []byte // as in a proof
}

// checkInTurn waits for a turn at hashing, and reports whether a password is right. It remembers a right one, and
// counts a wrong one before the next turn begins. After an error, the password was not checked.
func (a *Authenticator) checkInTurn(
	ctx context.Context, from access.Origin, user access.User, try attempt,
) (bool, error) {
	network := admission.NetworkOf(from.Address)
	if err := hashing.take(ctx, network, a.hasLoggedIn(from, try.name)); err != nil {
		return false, fmt.Errorf("waiting to check the password: %w", err)
	}
	defer hashing.end()
	if a.isBlocked(from, try.name) { // by the attempts that it has waited for
		return false, ErrTooManyFailures
	}

	// A miss is not counted here, since the check below follows it in any case.
	remembered := a.proofOf(try.name)
	if remembered.matches(try.hash) {
		hashing.forgive(network)
		return true, nil
	}

	credential := a.cfg.Store.Decoy(try.name, access.SCRAMSHA256)
	if len(user.Credentials) > 0 {
		credential = user.Credentials[0]
	}
	began := time.Now()
	isRight := len(try.password) <= access.MaxPasswordBytes && credential.Matches(try.password)

	// HMAC pads its key with zero bytes, so a user could force checks by alternating between two right passwords.
	if !isRight || began.Before(remembered.until) {
		a.sleep(min(9*time.Since(began), maxGuessPause)) // not ended by ctx, or a guesser would hang up to skip it
	}
	if !isRight {
		a.countFailure(from, try.name)
		return false, nil
	}

	hashing.forgive(network)
	a.addProof(try.name, try.hash, from)
	return true, nil
}

func (a *Authenticator) countFailure(from access.Origin, name string) {
	if a.cfg.LimitsFailures {
		a.failures.add(from.Address, name)
	}
}

// isBlocked reports whether an address has sent too many wrong passwords. Guesses for other names don't lock out a user who
// has logged in from there before.
func (a *Authenticator) isBlocked(from access.Origin, name string) bool {
	if !a.cfg.LimitsFailures {
		return false
	}
	forUser, forAll := a.failures.areTooMany(from.Address, name)
	return forUser || forAll && !a.hasLoggedIn(from, name)
}

func (a *Authenticator) hasLoggedIn(from access.Origin, name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, exists := a.proofs[name]
	return exists && p.from == admission.NetworkOf(from.Address)
}

// recollection is the result of comparing a password with the remembered one.
type recollection int

const (
	notRecalled   recollection = iota // they were not compared
	recalledRight                     // they are the same
	recalledOther                     // they differ, or none is remembered
)

// recall compares a password with the remembered one. A client sees at once whether it has to wait, so this answers a
// guess without the cost of a check. Therefore a miss is counted in the same step, and nothing is compared for an
// address that has had too many.
func (a *Authenticator) recall(from access.Origin, name string, hash []byte) recollection {
	a.mu.Lock()
	defer a.mu.Unlock()

	p, exists := a.proofs[name]
	hasLoggedIn := exists && p.from == admission.NetworkOf(from.Address)
	forUser, forAll := a.misses.areTooMany(from.Address, name)
	if forUser || !hasLoggedIn && (forAll || a.misses.isFull()) {
		return notRecalled
	}

	if p.matches(hash) {
		return recalledRight
	}
	a.misses.add(from.Address, name)
	return recalledOther
}

func (a *Authenticator) proofOf(name string) proof {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.proofs[name]
}

func (a *Authenticator) addProof(name string, hash []byte, from access.Origin) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.proofs) >= maxProofs {
		clear(a.proofs)
	}
	a.proofs[name] = proof{hash, time.Now().Add(proofTime), admission.NetworkOf(from.Address)}
}

// Token logs a user in with a JSON Web Token. The mechanism is for the audit log.
func (a *Authenticator) Token(ctx context.Context, from access.Origin, mechanism, token string) (*access.Session, error) {
	if a.cfg.Tokens == nil {
		return nil, a.fail(from, access.Identity{Mechanism: mechanism}, "no issuer of tokens is configured")
	}

	identity, err := a.cfg.Tokens.verify(ctx, token)
	identity.Mechanism = mechanism
	if err != nil {
		return nil, a.fail(from, identity, err.Error())
	}
	return a.begin(from, identity)
}

// Certificate logs a user in with a certificate that TLS has verified.
func (a *Authenticator) Certificate(from access.Origin, certificate *x509.Certificate) (*access.Session, error) {
	name, err := a.cfg.Names.userOf(certificate)
	identity := access.Identity{User: name, Mechanism: "mTLS", Until: certificate.NotAfter}
	if err == nil && time.Now().After(certificate.NotAfter) { // the connection is older
		err = errors.New("the certificate has expired")
	}
	if err != nil {
		return nil, a.fail(from, identity, err.Error())
	}
	return a.begin(from, identity)
}

// Refuse writes into the audit log that a login has failed before it got here, as in a TLS handshake.
func (a *Authenticator) Refuse(from access.Origin, mechanism, why string) {
	_ = a.fail(from, access.Identity{Mechanism: mechanism}, why)
}

// begin returns the session for an identity that is proved, unless its user is disabled.
func (a *Authenticator) begin(from access.Origin, identity access.Identity) (*access.Session, error) {
	if identity.User == "" || identity.User == access.Any {
		return nil, a.fail(from, identity, "it names no user")
	}

	session := a.cfg.Store.NewSession(from, identity)
	if err := session.Ended(); err != nil {
		return nil, a.fail(from, identity, err.Error())
	}
	return session, nil
}

// failPassword is fail for a wrong password.
func (a *Authenticator) failPassword(from access.Origin, identity access.Identity) error {
	return a.failAs(from, identity, "the password is wrong, or the user has none for this mechanism")
}

// failAs is fail for a name that the client has only claimed. The name of a user that does not exist is left out: it
// may be a password that was typed into the wrong field.
func (a *Authenticator) failAs(from access.Origin, identity access.Identity, why string) error {
	if _, exists := a.cfg.Store.User(identity.User); !exists {
		return a.fail(from, access.Identity{Mechanism: identity.Mechanism}, "there is no such user")
	}
	return a.fail(from, identity, why)
}

func (a *Authenticator) fail(from access.Origin, identity access.Identity, why string) error {
	event := from.Event(audit.Login)
	event.Mechanism, event.Why = identity.Mechanism, fmt.Sprintf("%.300s", why)
	if identity.User != "" {
		event.Who = fmt.Sprintf("%s%.300s", access.UserPrefix, identity.User)
	}

	a.cfg.Store.Audit().Note(event, nil)
	return ErrFailed
}
