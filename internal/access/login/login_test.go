package login

import (
	"context"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var from = access.Origin{Address: netip.MustParseAddr("10.0.0.1")}

// newAuthenticator returns an authenticator for the super user ann.
func newAuthenticator(t testing.TB, cfg Config, log *audit.Log) *Authenticator {
	cfg.Store, _ = accesstest.NewStore(access.Config{Audit: log})
	accesstest.PutUser(t, cfg.Store, access.User{Name: "ann", IsSuper: true})
	return New(cfg)
}

// scramClient is a client that can get things wrong.
type scramClient struct {
	header, user, extension, password string

	nonce   func(issued string) string // what it sends in its second message; nil: the right one
	binding string                     // "": the right one
}

var scramChallenge = regexp.MustCompile(`^r=(.+),s=(.+),i=(\d+)$`)

func (c scramClient) logIn(t *testing.T, a *Authenticator) (*access.Session, error) {
	const m = access.SCRAMSHA256
	e := a.NewExchange(from, string(m))
	first := "n=" + c.user + ",r=abc" + c.extension
	challenge, _, err := e.Step(t.Context(), []byte(c.header+first))
	if err != nil {
		return nil, err
	}

	parts := scramChallenge.FindStringSubmatch(string(challenge))
	nonce, binding := parts[1], c.header+c.binding
	if c.nonce != nil {
		nonce = c.nonce(nonce)
	}
	salt, _ := base64.StdEncoding.DecodeString(parts[2])
	iterations, _ := strconv.Atoi(parts[3])

	second := "c=" + encode([]byte(binding)) + ",r=" + nonce
	proof := m.HMAC(m.SaltPassword(c.password, salt, iterations), "Client Key")
	subtle.XORBytes(proof, proof, m.HMAC(m.Hash(proof), first+","+string(challenge)+","+second))
	_, session, err := e.Step(t.Context(), []byte(second+",p="+encode(proof)))
	return session, err
}

// It holds CVE-2024-56128 (the nonce) and CVE-2017-12610 (acting as another user).
func TestSCRAMAcceptsOnlyTheRightMessages(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	accesstest.PutUser(t, a.cfg.Store, access.User{Name: "a=b,c"})

	for name, c := range map[string]struct {
		change     func(*scramClient)
		isAccepted bool
	}{
		"as it should be":        {func(*scramClient) {}, true},
		"acting as itself":       {func(c *scramClient) { c.header = "n,a=ann," }, true},
		"an escaped name":        {func(c *scramClient) { c.user, c.password = "a=3Db=2Cc", "a=b,c-secret" }, true},
		"an old librdkafka":      {func(c *scramClient) { c.nonce = func(issued string) string { return "abc" + issued } }, true},
		"another nonce":          {func(c *scramClient) { c.nonce = func(string) string { return "abcXYZ" } }, false},
		"acting as another user": {func(c *scramClient) { c.header, c.user, c.password = "n,a=ann,", "a=3Db=2Cc", "a=b,c-secret" }, false},
		"channel binding":        {func(c *scramClient) { c.header = "p=tls-unique,," }, false},
		"another header":         {func(c *scramClient) { c.binding = "x" }, false},
		"a delegation token":     {func(c *scramClient) { c.extension = ",tokenauth=true" }, false},
		"a wrong password":       {func(c *scramClient) { c.password = "x" }, false},
		"no such user":           {func(c *scramClient) { c.user = "bob" }, false},
	} {
		client := scramClient{header: "n,,", user: "ann", password: "ann-secret"}
		c.change(&client)

		if session, err := client.logIn(t, a); (session != nil) != c.isAccepted || !c.isAccepted && !errors.Is(err, ErrFailed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSCRAMChallengesDoNotTellWhetherAUserExists(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	challenge := func(user string) (salt, iterations string) {
		answer, _, _ := a.NewExchange(from, "SCRAM-SHA-512").Step(t.Context(), []byte("n,,n="+user+",r=abc"))
		parts := scramChallenge.FindStringSubmatch(string(answer))
		decoded, _ := base64.StdEncoding.DecodeString(parts[2])
		return string(decoded), parts[3]
	}

	for _, user := range []string{"ann", "bob"} {
		salt, iterations := challenge(user)
		again, _ := challenge(user)
		other, _ := challenge(user + "2")

		if !regexp.MustCompile(`^[a-z2-7]{26}$`).MatchString(salt) || iterations != "8192" || salt != again || salt == other {
			t.Errorf("%s: the salts %q, %q and %q with %s iterations", user, salt, again, other, iterations)
		}
	}
}

func TestPlainAcceptsOnlyTheUsersOwnCurrentPassword(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	accesstest.PutUser(t, a.cfg.Store, access.User{Name: "bob"})
	expect := func(message string, isAccepted bool) {
		t.Helper()
		if _, session, err := a.NewExchange(from, Plain).Step(t.Context(), []byte(message)); (session != nil) != isAccepted {
			t.Errorf("%q: %v", message, err)
		}
	}

	expect("\x00bob\x00bob-secret", true)
	expect("bob\x00bob\x00bob-secret", true)
	expect("ann\x00bob\x00bob-secret", false)
	expect("\x00ann\x00bob-secret", false)
	expect("\x00Bob\x00bob-secret", false)
	expect("\x00bob\x00", false)
	expect("bob-secret", false)

	accesstest.EditUser(t, a.cfg.Store, "bob", func(u *access.User) { u.IsDisabled = true })
	expect("\x00bob\x00bob-secret", false)

	accesstest.EditUser(t, a.cfg.Store, "bob", func(u *access.User) { u.IsDisabled, _ = false, u.SetPassword("new") })
	expect("\x00bob\x00bob-secret", false) // although it is remembered
	expect("\x00bob\x00new", true)
}

// It holds CVE-2021-38153. The fastest attempt counts, since other work only makes attempts slower.
func TestAnUnknownUserTakesAsLongAsAWrongPassword(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)

	testenv.Eventually(t, time.Minute, "the times are within a tenth of each other", func() bool {
		times := map[string][]time.Duration{}
		for _, user := range slices.Repeat([]string{"ann", "bob"}, 10) {
			began := time.Now()
			_, _ = a.Password(t.Context(), from, Plain, user, "wrong")
			times[user] = append(times[user], time.Since(began))
		}

		known, unknown := slices.Min(times["ann"]), slices.Min(times["bob"])
		return (known - unknown).Abs() < known/10
	})
}

func TestAnAddressThatGuessesIsRefusedAlsoWithTheRightPassword(t *testing.T) {
	a := newAuthenticator(t, Config{LimitsFailures: true}, nil)
	accesstest.PutUser(t, a.cfg.Store, access.User{Name: "bob"})
	try := func(origin access.Origin, user, password string) error {
		_, err := a.Password(t.Context(), origin, "basic", user, password)
		return err
	}
	if err := try(from, "ann", "ann-secret"); err != nil {
		t.Fatal(err)
	}

	for range maxFailuresForUser {
		_ = try(from, "ann", "wrong")
	}

	elsewhere := access.Origin{Address: netip.MustParseAddr("10.0.0.2")}
	if err := try(from, "ann", "ann-secret"); !errors.Is(err, ErrTooManyFailures) {
		t.Errorf("from the same address: %v", err)
	}
	if err := errors.Join(try(elsewhere, "ann", "ann-secret"), try(from, "bob", "bob-secret")); err != nil {
		t.Errorf("from another address, or as another user: %v", err)
	}

	for i := range maxFailures {
		a.failures.add(from.Address, fmt.Sprint(i))
	}
	if err := try(from, "eve", "guess"); !errors.Is(err, ErrTooManyFailures) {
		t.Errorf("after guesses for many users: %v", err)
	}
	if err := try(from, "bob", "bob-secret"); err != nil {
		t.Errorf("as a user who has logged in from there before: %v", err)
	}
}

// takeAllTurns makes passwords wait for their check, until release is called.
func takeAllTurns() (release func()) {
	taken := hashing.free
	hashing.free = 0
	return func() {
		for range taken {
			hashing.end()
		}
	}
}

// Only the remembered password is answered without a wait. So a client need not stay for the answer to a guess.
func TestGuessesThatAreNeverCheckedAreLimitedAndAudited(t *testing.T) {
	for _, cfg := range []Config{{LimitsFailures: true}, {}} {
		dir := t.TempDir()
		log := audit.New(audit.Config{Dir: dir}, slog.New(slog.DiscardHandler))
		a := newAuthenticator(t, cfg, log)
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		isAnsweredAtOnce := func(origin access.Origin, password string) bool {
			_, err := a.Password(gone, origin, Plain, "ann", password)
			return err == nil
		}
		if _, err := a.Password(t.Context(), from, Plain, "ann", "ann-secret"); err != nil {
			t.Fatal(err)
		}

		guesser := access.Origin{Address: netip.MustParseAddr("10.0.0.2")}
		for range maxFailuresForUser {
			isAnsweredAtOnce(guesser, "wrong")
		}
		log.Close()

		if isAnsweredAtOnce(guesser, "ann-secret") || !isAnsweredAtOnce(from, "ann-secret") {
			t.Errorf("%+v: the remembered password must serve the user, and no longer the guesser", cfg)
		}
		if a.isBlocked(guesser, "ann") != cfg.LimitsFailures {
			t.Errorf("%+v: the guesses were not counted as configured", cfg)
		}
		lines, _ := os.ReadFile(filepath.Join(dir, "audit-0000000000000001.jsonl"))
		if !strings.Contains(string(lines), "before it was checked") {
			t.Errorf("the audit log is\n%s", lines)
		}
	}
}

// Each check renews the proof, so an unchanged end shows that none has run.
func TestTheRememberedPasswordIsNotCheckedAgainAfterGuesses(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	logIn := func(password string) error {
		_, err := a.Password(t.Context(), from, Plain, "ann", password)
		return err
	}
	if err := logIn("ann-secret"); err != nil {
		t.Fatal(err)
	}
	first := a.proofs["ann"]
	for range maxFailuresForUser {
		a.misses.add(from.Address, "ann")
	}

	if right, wrong := logIn("ann-secret"), logIn("wrong"); right != nil || !errors.Is(wrong, ErrFailed) {
		t.Errorf("the right password gives %v, and a wrong one %v", right, wrong)
	}
	if !a.proofs["ann"].until.Equal(first.until) {
		t.Error("the password was checked again")
	}

	a.proofs["ann"] = proof{hash: first.hash, until: time.Now()}
	if err := logIn("ann-secret"); err != nil || !a.proofs["ann"].matches(first.hash) {
		t.Errorf("the password was not checked after its proof had ended (%v)", err)
	}
}

func TestAPauseFollowsAPasswordThatIsWrongOrReplacesTheRememberedOne(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	steps := []struct {
		password        string
		isRight, pauses bool
	}{
		{"ann-secret", true, false},
		{"ann-secret", true, false},
		{"ann-secret\x00", true, true},
		{"ann-secret", true, true},
		{"wrong", false, true},
	}

	for i, step := range steps {
		hasPaused := false
		a.sleep = func(time.Duration) { hasPaused = true }

		_, err := a.Password(t.Context(), from, Plain, "ann", step.password)

		if (err == nil) != step.isRight || hasPaused != step.pauses {
			t.Errorf("login %d with %q: the error is %v, and a pause follows: %t", i, step.password, err, hasPaused)
		}
	}
}

func TestAttemptsCountWhileTheyWaitAndNotIfTheyAreRight(t *testing.T) {
	a := newAuthenticator(t, Config{LimitsFailures: true}, nil)
	hasTooManyMisses := func() bool { forUser, _ := a.misses.areTooMany(from.Address, "ann"); return forUser }

	release := takeAllTurns()
	var clients sync.WaitGroup
	for range 2 * maxFailuresForUser {
		clients.Go(func() {
			if _, err := a.Password(t.Context(), from, Plain, "ann", "ann-secret"); err != nil {
				t.Error(err)
			}
		})
	}
	testenv.Eventually(t, time.Minute, "the waiting attempts are counted", hasTooManyMisses)
	release()
	clients.Wait()

	if len(a.misses.counts) > 0 {
		t.Errorf("right passwords have left the counts %v", a.misses.counts)
	}
}

func TestFailedLoginsAreAuditedWithoutWhatWasTyped(t *testing.T) {
	dir := t.TempDir()
	log := audit.New(audit.Config{Dir: dir}, slog.New(slog.DiscardHandler))
	a := newAuthenticator(t, Config{}, log)

	_, _ = a.Password(t.Context(), from, Plain, "ann", "canary")
	_, _ = a.Password(t.Context(), from, Plain, "canary", "ann")
	_, _ = a.Token(t.Context(), from, OAuthBearer, "canary")
	log.Close()

	lines, _ := os.ReadFile(filepath.Join(dir, "audit-0000000000000001.jsonl"))
	if text := string(lines); strings.Count(text, `"ev":"authn","src":"10.0.0.1"`) != 3 || strings.Contains(text, "canary") {
		t.Errorf("the audit log is\n%s", lines)
	}
}

func FuzzExchange(f *testing.F) {
	a := newAuthenticator(f, Config{}, nil)
	f.Add(uint8(0), []byte("\x00ann\x00x"), []byte(""))
	f.Add(uint8(1), []byte("n,,n=ann,r=abc"), []byte("c=biws,r=abc,p="+encode(make([]byte, 32))))
	f.Add(uint8(3), []byte("n,a=ann,\x01auth=Bearer a.b.c\x01\x01"), []byte("\x01"))

	f.Fuzz(func(t *testing.T, mechanism uint8, first, second []byte) {
		e := a.NewExchange(from, Mechanisms[int(mechanism)%len(Mechanisms)])
		_, session, err := e.Step(t.Context(), first)
		if session == nil && err == nil {
			_, session, _ = e.Step(t.Context(), second)
		}

		if session != nil && !strings.Contains(string(first), "ann-secret") {
			t.Error("a client got in without the password")
		}
	})
}
