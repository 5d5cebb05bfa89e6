package serving

import (
	"cmp"
	"errors"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
)

// Config controls who may connect to a listener. A zero value selects the stated default.
type Config struct {
	TLS         *servertls.Server // has the operator's certificates; may be nil
	RequiresTLS bool

	Logins          *login.Authenticator // default: one that names users by the subjects of their certificates
	AllowsAnonymous bool                 // clients without credentials are ANONYMOUS, although there are users

	Admission          admission.Limits // default: those of the package
	ConnectionsPerUser int              // default: no limit of its own
	LoginTimeout       time.Duration    // for the handshakes and the login; default 10 s
	FailedLoginDelay   time.Duration
}

// WithDefaults returns the configuration with the defaults in the place of its zero values.
func (c Config) WithDefaults(users *access.Store) Config {
	if c.Logins == nil {
		c.Logins = login.New(login.Config{Store: users})
	}
	if c.Admission.Connections == 0 {
		c.Admission = admission.DefaultLimits()
	}
	c.Admission.RateOf = users.ConnectionRate

	c.ConnectionsPerUser = cmp.Or(c.ConnectionsPerUser, c.Admission.Connections)
	c.LoginTimeout = cmp.Or(c.LoginTimeout, 10*time.Second)
	return c
}

// CheckSession returns why a client that has logged in may do nothing any more, or nil.
func (c *Config) CheckSession(users *access.Store, session *access.Session) error {
	switch {
	case !session.Until.IsZero() && time.Now().After(session.Until):
		return errors.New("the certificate has expired")
	case session.User == access.Anonymous && !c.AllowsAnonymous && !users.IsOpen():
		return errors.New("the broker has users now, and the client has no credentials")
	}
	return session.Ended()
}
