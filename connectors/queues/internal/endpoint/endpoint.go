package endpoint

import (
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
)

// Scheme is what the scheme of a URL means.
type Scheme struct {
	DefaultPort string
	UsesTLS     bool
}

// Servers are the nodes of one broker.
type Servers struct {
	Addresses []string    // as host:port
	TLS       *tls.Config // nil: connections are not encrypted
}

// Parse returns the servers for the URLs of a setting. An error is a [connectapi.ConfigError], and does not quote a URL.
func Parse(setting string, urls []string, schemes map[string]Scheme, settings tlsconfig.Settings) (s Servers, err error) {
	var usesTLS bool
	for i, text := range urls {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil {
			return s, malformedError(setting, schemes)
		}
		scheme, isKnown := schemes[u.Scheme]
		switch {
		case !isKnown, u.Hostname() == "", strings.Trim(u.Path, "/") != "", u.RawQuery != "":
			return s, malformedError(setting, schemes)
		case u.User != nil:
			return s, connectapi.ConfigErrorf(setting,
				"%s must not have a user or a password; these have settings of their own", setting)
		case i > 0 && scheme.UsesTLS != usesTLS:
			return s, connectapi.ConfigErrorf(setting, "either all URLs of %s must use TLS, or none", setting)
		}

		usesTLS = scheme.UsesTLS
		s.Addresses = append(s.Addresses, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), scheme.DefaultPort)))
	}
	if len(urls) == 0 {
		return s, malformedError(setting, schemes)
	}

	s.TLS, err = TLS(setting, usesTLS, settings)
	return s, err
}

func malformedError(setting string, schemes map[string]Scheme) error {
	return connectapi.ConfigErrorf(setting,
		"%s takes URLs like SCHEME://host:port, without a path or options. The schemes are %s",
		setting, strings.Join(slices.Sorted(maps.Keys(schemes)), ", "))
}

// TLS returns the configuration of TLS, or nil if a setting has not chosen it. It refuses settings that contradict that one.
func TLS(setting string, isChosen bool, settings tlsconfig.Settings) (*tls.Config, error) {
	if !isChosen {
		if settings.TLSCA != "" || settings.TLSKey != "" {
			return nil, connectapi.ConfigErrorf(setting, "tls.ca or tls.key is set, but %s does not ask for TLS", setting)
		}
		return nil, nil
	}

	config, err := settings.TLSConfig()
	if err == nil && config == nil {
		err = connectapi.ConfigErrorf("tls.mode", "tls.mode is disable, but %s asks for TLS", setting)
	}
	return config, err
}

// String returns the addresses.
func (s Servers) String() string { return strings.Join(s.Addresses, ",") }

// Dial returns a socket to one of the servers, and its host. It tries them in random order.
func (s Servers) Dial(c *queue.Connection) (conn net.Conn, host string, err error) {
	var errs []error
	for _, i := range rand.Perm(len(s.Addresses)) {
		if conn, err = c.Dial("tcp", s.Addresses[i]); err != nil {
			errs = append(errs, err)
			continue
		}

		host, _, _ = net.SplitHostPort(s.Addresses[i])
		if s.TLS == nil {
			return conn, host, nil
		}
		config := s.TLS.Clone()
		config.ServerName = host
		encrypted := tls.Client(conn, config)
		if err = encrypted.HandshakeContext(c.Context()); err == nil {
			return encrypted, host, nil
		}
		errs = append(errs, err)
	}
	return nil, "", errors.Join(errs...)
}
