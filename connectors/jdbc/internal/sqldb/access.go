package sqldb

import (
	"context"
	"database/sql/driver"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dial"
)

// check returns a connectapi.ConfigError if the database of a URL can't have the tunnel or the tokens that are asked for.
func (as login) check(u *jdbcURL) error {
	switch isSupported := u.dialect == PostgreSQL || u.dialect.IsMySQL(); {
	case as.HasTunnel() && !isSupported:
		return connectapi.ConfigErrorf(dial.HostKey, "%s can't be reached through an SSH tunnel: remove the ssh settings", u.dialect)
	case as.UsesIAM() && !isSupported:
		return connectapi.ConfigErrorf(awsiam.Key, "%s takes no IAM tokens: remove auth", u.dialect)
	case as.UsesIAM() && len(u.hosts) > 1:
		return connectapi.ConfigErrorf(URLKey, "an IAM token is for one server: name only the endpoint of the cluster")
	}
	return as.CheckSSH()
}

// protectTokens makes TLS required if the login uses IAM tokens. It returns an error if the URL rules that out.
func (as login) protectTokens(s *security) error {
	if as.UsesIAM() && s.mode == tlsPreferred {
		s.mode = tlsRequired
	}
	return as.CheckAuth(awsiam.Login{User: as.user, Password: as.password, DisablesTLS: s.mode == tlsDisabled})
}

// postgreSQLConnector returns a connector for the server at an address that uses the tunnel, and a new token for each connection.
func (as login) postgreSQLConnector(cfg *pgx.ConnConfig, address string) driver.Connector {
	if as.HasTunnel() {
		cfg.DialFunc, cfg.LookupFunc = as.Dial, dial.KeepName
	}

	return stdlib.GetConnector(*cfg, stdlib.OptionBeforeConnect(func(ctx context.Context, own *pgx.ConnConfig) (err error) {
		own.Password, err = as.PasswordFor(ctx, address, as.user, as.password)
		return err
	}))
}

// mySQLConnector returns a connector that uses the tunnel, and a new token for each connection.
func (as login) mySQLConnector(cfg *mysql.Config) (driver.Connector, error) {
	if as.HasTunnel() {
		cfg.DialFunc = as.Dial
	}
	cfg.AllowCleartextPasswords = as.UsesIAM()

	err := cfg.Apply(mysql.BeforeConnect(func(ctx context.Context, own *mysql.Config) (err error) {
		own.Passwd, err = as.PasswordFor(ctx, own.Addr, as.user, as.password)
		return err
	}))
	if err != nil {
		return nil, err
	}
	return mysql.NewConnector(cfg)
}
