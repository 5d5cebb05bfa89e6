package dbtls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Mode says how a connection is protected. Each mode promises more than the one before it.
type Mode uint8

// These are the modes.
const (
	Disabled  Mode = iota
	Preferred      // encrypted if the server offers it
	Required       // encrypted, but nothing is verified
	VerifyCA
	VerifyName
)

var modes = map[string]Mode{
	"disable": Disabled, "disabled": Disabled, "false": Disabled,
	"allow": Preferred, "prefer": Preferred, "preferred": Preferred,
	"require": Required, "required": Required, "trust": Required,
	"verify-ca":   VerifyCA,
	"verify-full": VerifyName, "verify-identity": VerifyName, "true": VerifyName,
}

// ParseMode returns the mode with a name that any client or Java driver has for it.
func ParseMode(name string) (_ Mode, isKnown bool) {
	mode, isKnown := modes[strings.ReplaceAll(strings.ToLower(name), "_", "-")]
	return mode, isKnown
}

// Policy is what the settings of a connector say about TLS and the login.
type Policy struct {
	Mode         Mode
	IsModeNamed  bool // the user has chosen Mode
	HasAuthority bool
	UsesToken    bool
	Hosts        []string // without ports

	// These are the names of the settings, for errors.
	AuthoritySetting, ModeSetting string
}

// EffectiveMode returns the mode of the connections, which may be stricter than the one in the settings.
func (p Policy) EffectiveMode() Mode {
	switch {
	case p.Mode == Disabled || p.Mode >= VerifyCA:
		return p.Mode
	case p.UsesToken && !p.IsModeNamed:
		return VerifyName
	case p.HasAuthority:
		return VerifyCA
	case p.UsesToken:
		return Required
	}
	return p.Mode
}

// IsLoopback reports whether a host is the machine itself, or behind an SSH tunnel the SSH server. A path is that of a Unix socket.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback() || strings.HasPrefix(host, "/")
}

// Attempt is one way to log in.
type Attempt struct {
	Mode Mode

	// WithholdsClearPassword makes the attempt fail with [ErrClearPassword] if the server asks for the password as clear text.
	WithholdsClearPassword bool
}

var (
	// ErrClearPassword is the error of an attempt that has withheld the password.
	ErrClearPassword = errors.New("the server asks for the password as clear text")

	// ErrUnverified means that a token or a password was not sent. No further attempt will succeed.
	ErrUnverified = errors.New("goes only to a verified server")
)

// LogIn makes an attempt in the effective mode. If that has withheld the password, it makes another one that verifies the server.
func (p Policy) LogIn(try func(Attempt) error) error {
	mode := p.EffectiveMode()
	isRemote := slices.ContainsFunc(p.Hosts, func(host string) bool { return !IsLoopback(host) })

	err := try(Attempt{Mode: mode, WithholdsClearPassword: mode < VerifyCA && !p.IsModeNamed && isRemote})
	switch {
	case errors.Is(err, ErrClearPassword):
		return p.explain(ErrClearPassword.Error()+", which", try(Attempt{Mode: VerifyName}))
	case p.UsesToken && !p.IsModeNamed:
		return p.explain("a token", err)
	}
	return err
}

// explain adds the remedy to an error of verifying the server, and returns other errors as they are.
func (p Policy) explain(secret string, err error) error {
	var cause string
	if failure, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		cause = failure.Err.Error()
	} else if failure, ok := errors.AsType[x509.HostnameError](err); ok {
		cause = failure.Error()
	} else if IsTLSNotOffered(err) {
		cause = "the server does not support TLS"
	} else {
		return err
	}

	return fmt.Errorf("%s %w: %s. Name the file with the server's authority in %s, and use a host name that its certificate has. "+
		"To trust the network instead, name a weaker mode in %s", secret, ErrUnverified, cause, p.AuthoritySetting, p.ModeSetting)
}

// Advise adds the remedy to an error about the authority of the server's certificate, and returns other errors as they are.
func (p Policy) Advise(err error) error {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%w. Name the file with the server's authority in %s", err, p.AuthoritySetting)
	}
	return err
}

// IsTLSNotOffered reports whether a driver has failed since the server has no TLS. The drivers say that only in their texts.
func IsTLSNotOffered(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "does not support TLS") || strings.Contains(err.Error(), "server refused TLS"))
}
