package access

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
	"strings"
	"unicode"
)

// Anonymous is the user of clients that have not logged in.
const Anonymous = "ANONYMOUS"

// User is a user of the store. Those who log in with a certificate or a token need not be one, but they get the roles and
// the status of the user with their name.
type User struct {
	Name       string   `json:"name"`
	IsSuper    bool     `json:"super,omitempty"`
	IsDisabled bool     `json:"disabled,omitempty"`
	Roles      []string `json:"roles,omitempty"`

	// Credentials has one for each mechanism at most. The first is the one that was set last.
	Credentials []Credential `json:"credentials,omitempty"`

	// Epoch changes with the credentials. That ends the sessions which were begun with a password.
	Epoch string `json:"epoch,omitempty"`

	// AccessKey is the sealed secret with which RocketMQ clients sign their requests; "": there is none. Checking a
	// signature takes the secret itself, so a hash of it would not do.
	AccessKey string `json:"access_key,omitempty"`
}

// Limits of a user.
const (
	maxUserNameBytes = 256 // the names from certificates are long
	maxRoles         = 64

	// MaxPasswordBytes limits a password.
	MaxPasswordBytes = 1024
)

func (u *User) check() error {
	if err := checkName("the name of a user", u.Name, maxUserNameBytes); err != nil {
		return err
	}
	if u.Name == Any || u.Name == Anonymous {
		return invalidf("no user can have the name %s: in ACLs it stands for others", u.Name)
	}

	if len(u.Roles) > maxRoles {
		return invalidf("user %s would have %d roles, and the limit is %d", u.Name, len(u.Roles), maxRoles)
	}
	for _, role := range u.Roles {
		if err := checkSubject(RolePrefix + role); err != nil {
			return err
		}
	}

	for _, c := range u.Credentials {
		if err := c.check(); err != nil {
			return err
		}
	}
	return nil
}

// checkNewName refuses the name of a new user if it looks like another name, or can't be a part of a URL's path. It does
// not apply to stored users, who must stay readable.
func checkNewName(name string) error {
	isInvisible := func(r rune) bool {
		return unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
	}

	switch {
	case name == "." || name == "..":
		return invalidf("no user can have the name %q, since clients remove it from the path of a URL", name)
	case strings.Join(strings.Fields(name), " ") != name:
		return invalidf("the name %q looks like another one: remove the spaces at its ends, and repeated spaces", name)
	case strings.ContainsFunc(name, isInvisible):
		return invalidf("the name %+q looks like another one: remove its invisible characters", name)
	}
	return nil
}

func (u User) clone() User {
	u.Roles, u.Credentials = slices.Clone(u.Roles), slices.Clone(u.Credentials)
	return u
}

// Credential returns the user's credential for a mechanism.
func (u *User) Credential(m Mechanism) (Credential, bool) {
	for _, c := range u.Credentials {
		if c.Mechanism == m {
			return c, true
		}
	}
	return Credential{}, false
}

// SetCredential adds a credential, or replaces the one of its mechanism.
func (u *User) SetCredential(c Credential) {
	u.RemoveCredential(c.Mechanism)
	u.Credentials = slices.Insert(u.Credentials, 0, c)
}

// RemoveCredential removes the credential of a mechanism, if there is one.
func (u *User) RemoveCredential(m Mechanism) {
	u.Credentials = slices.DeleteFunc(u.Credentials, func(c Credential) bool { return c.Mechanism == m })
	u.Epoch = rand.Text()
}

// SetPassword gives the user credentials for all mechanisms.
func (u *User) SetPassword(password string) error {
	if password == "" || len(password) > MaxPasswordBytes || strings.Contains(password, "\x00") {
		return invalidf("a password must have 1 to %d bytes, and no zero byte", MaxPasswordBytes)
	}

	for _, m := range []Mechanism{SCRAMSHA512, SCRAMSHA256} {
		salt := []byte(strings.ToLower(rand.Text())) // it looks like a salt of Kafka's tools
		u.SetCredential(NewCredential(m, salt, DefaultIterations, m.SaltPassword(password, salt, DefaultIterations)))
	}
	return nil
}

// Mechanism is a variant of SCRAM.
type Mechanism string

// The mechanisms.
const (
	SCRAMSHA256 Mechanism = "SCRAM-SHA-256"
	SCRAMSHA512 Mechanism = "SCRAM-SHA-512"
)

// How often a password is hashed. The limits are Kafka's.
const (
	MinIterations     = 4096
	DefaultIterations = 8192
	MaxIterations     = 16384
)

func (m Mechanism) newHash() hash.Hash {
	if m == SCRAMSHA512 {
		return sha512.New()
	}
	return sha256.New()
}

// Hash returns the hash of data.
func (m Mechanism) Hash(data []byte) []byte {
	h := m.newHash()
	h.Write(data)
	return h.Sum(nil)
}

// HMAC returns the keyed hash of a message.
func (m Mechanism) HMAC(key []byte, message string) []byte {
	h := hmac.New(m.newHash, key)
	h.Write([]byte(message))
	return h.Sum(nil)
}

// SaltPassword returns what RFC 5802 calls SaltedPassword. It takes some milliseconds, on purpose.
func (m Mechanism) SaltPassword(password string, salt []byte, iterations int) []byte {
	salted, _ := pbkdf2.Key(m.newHash, password, salt, iterations, m.newHash().Size()) // fails only for wrong lengths
	return salted
}

// Credential is what a server needs to check a password (RFC 5802). It also serves PLAIN and HTTP's basic logins.
type Credential struct {
	Mechanism  Mechanism `json:"mechanism"`
	Salt       []byte    `json:"salt"`
	Iterations int       `json:"iterations"`
	StoredKey  []byte    `json:"stored_key"`
	ServerKey  []byte    `json:"server_key"`
}

// NewCredential returns the credential for a salted password.
func NewCredential(m Mechanism, salt []byte, iterations int, saltedPassword []byte) Credential {
	return Credential{
		Mechanism:  m,
		Salt:       slices.Clone(salt),
		Iterations: iterations,
		StoredKey:  m.Hash(m.HMAC(saltedPassword, "Client Key")),
		ServerKey:  m.HMAC(saltedPassword, "Server Key"),
	}
}

// Matches reports whether a password is the right one. It takes some milliseconds.
func (c Credential) Matches(password string) bool {
	m := c.Mechanism
	given := NewCredential(m, c.Salt, c.Iterations, m.SaltPassword(password, c.Salt, c.Iterations))
	return hmac.Equal(given.StoredKey, c.StoredKey)
}

func (c Credential) check() error {
	const maxSaltBytes = 256

	switch size := c.Mechanism.newHash().Size(); {
	case c.Mechanism != SCRAMSHA256 && c.Mechanism != SCRAMSHA512:
		return invalidf("there is no mechanism %.50q", c.Mechanism)
	case c.Iterations < MinIterations || c.Iterations > MaxIterations:
		return invalidf("a credential must have %d to %d iterations, not %d", MinIterations, MaxIterations, c.Iterations)
	case len(c.Salt) == 0 || len(c.Salt) > maxSaltBytes:
		return invalidf("a salt must have 1 to %d bytes, not %d", maxSaltBytes, len(c.Salt))
	case len(c.StoredKey) != size || len(c.ServerKey) != size:
		return invalidf("the keys of a credential for %s must have %d bytes", c.Mechanism, size)
	}
	return nil
}

// UserInfo is what may be shown of a user.
type UserInfo struct {
	Name       string      `json:"name"`
	IsSuper    bool        `json:"super"`
	IsDisabled bool        `json:"disabled"`
	Roles      []string    `json:"roles"`
	Mechanisms []Mechanism `json:"mechanisms"` // for which the user has a password

	HasAccessKey bool `json:"has_access_key,omitempty"`
}

// Info returns what may be shown of the user.
func (u *User) Info() UserInfo {
	info := UserInfo{
		Name:       u.Name,
		IsSuper:    u.IsSuper,
		IsDisabled: u.IsDisabled,
		Roles:      append([]string{}, u.Roles...),
		Mechanisms: []Mechanism{},

		HasAccessKey: u.AccessKey != "",
	}
	for _, c := range u.Credentials {
		info.Mechanisms = append(info.Mechanisms, c.Mechanism)
	}
	slices.Sort(info.Mechanisms)
	return info
}
