// Package pgtls applies a [dbtls.Policy] to the driver pgx.
package pgtls

import (
	"cmp"
	"context"
	"database/sql/driver"
	"net/url"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
)

// LogIn calls connect for each attempt of a policy. cfg must be for the effective mode, and is changed for each attempt.
func LogIn(policy dbtls.Policy, cfg *pgconn.Config, connect func() error) error {
	methods := cfg.RequireAuth
	return policy.LogIn(func(attempt dbtls.Attempt) error {
		cfg.RequireAuth = methods
		if attempt.Mode != policy.EffectiveMode() {
			verifyServers(cfg)
		}
		if !attempt.WithholdsClearPassword || methods != "" {
			return connect()
		}

		cfg.RequireAuth = "!password"
		err := connect()
		if err != nil && strings.Contains(err.Error(), "server requested password authentication") {
			return dbtls.ErrClearPassword
		}
		return err
	})
}

// verifyServers removes the ways to connect that lack TLS, and makes the others verify the server with the system's authorities.
func verifyServers(cfg *pgconn.Config) {
	var verified []*pgconn.FallbackConfig
	first := &pgconn.FallbackConfig{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}
	for _, way := range append([]*pgconn.FallbackConfig{first}, cfg.Fallbacks...) {
		if way.TLSConfig != nil {
			config := way.TLSConfig.Clone()
			config.InsecureSkipVerify, config.ServerName = false, way.Host
			verified = append(verified, &pgconn.FallbackConfig{Host: way.Host, Port: way.Port, TLSConfig: config})
		}
	}

	if len(verified) == 0 {
		cfg.RequireAuth = "!password"
		return
	}
	cfg.Host, cfg.Port, cfg.TLSConfig, cfg.Fallbacks = verified[0].Host, verified[0].Port, verified[0].TLSConfig, verified[1:]
}

// ParseURL returns the policy of a URL that psql would take, and the configuration for its effective mode.
func ParseURL(text string) (*pgx.ConnConfig, dbtls.Policy, error) {
	address, parameters, _ := strings.Cut(text, "?")
	query, _ := url.ParseQuery(parameters) // pgx reports what is malformed
	policy := dbtls.Policy{
		HasAuthority:     query.Get("sslrootcert") != "",
		AuthoritySetting: "the URL's sslrootcert",
		ModeSetting:      "the URL's sslmode",
	}
	if policy.Mode, policy.IsModeNamed = dbtls.ParseMode(cmp.Or(query.Get("sslmode"), os.Getenv("PGSSLMODE"))); !policy.IsModeNamed {
		policy.Mode = dbtls.Preferred
	}
	if policy.EffectiveMode() != policy.Mode {
		query.Set("sslmode", "verify-ca")
		if query.Get("sslrootcert") == "system" { // anybody can get a certificate from those authorities
			query.Set("sslmode", "verify-full")
		}
		text = address + "?" + strings.ReplaceAll(query.Encode(), "+", "%20")
	}

	cfg, err := pgx.ParseConfig(text)
	if err != nil {
		return nil, policy, err
	}
	policy.Hosts = []string{cfg.Host}
	for _, way := range cfg.Fallbacks {
		policy.Hosts = append(policy.Hosts, way.Host)
	}
	return cfg, policy, nil
}

// NewConnector returns a connector for database/sql that follows a policy. cfg must be for the effective mode.
func NewConnector(policy dbtls.Policy, cfg *pgx.ConnConfig, options ...stdlib.OptionOpenDB) driver.Connector {
	return connector{stdlib.GetConnector(*cfg, options...), policy, cfg, options}
}

type connector struct {
	driver.Connector
	policy  dbtls.Policy
	cfg     *pgx.ConnConfig
	options []stdlib.OptionOpenDB
}

func (c connector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	cfg := c.cfg.Copy()
	err = LogIn(c.policy, &cfg.Config, func() (err error) {
		conn, err = stdlib.GetConnector(*cfg, c.options...).Connect(ctx)
		return err
	})
	return conn, c.policy.Advise(err)
}
