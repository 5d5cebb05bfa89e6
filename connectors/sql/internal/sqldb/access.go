package sqldb

import (
	"context"
	"database/sql/driver"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dbtls/pgtls"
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

// checkTokens returns an error if the login uses IAM tokens, and the URL rules that out.
func (as login) checkTokens(s *security) error {
	return as.CheckAuth(awsiam.Login{User: as.user, Password: as.password, DisablesTLS: s.mode == dbtls.Disabled})
}

// postgreSQLConnector returns a connector for the server at an address that uses the tunnel, and a new token for each connection.
func (as login) postgreSQLConnector(cfg *pgx.ConnConfig, address string, policy dbtls.Policy) driver.Connector {
	if as.HasTunnel() {
		cfg.DialFunc, cfg.LookupFunc = as.Dial, dial.KeepName
	}

	return pgtls.NewConnector(policy, cfg, stdlib.OptionBeforeConnect(func(ctx context.Context, own *pgx.ConnConfig) (err error) {
		own.Password, err = as.PasswordFor(ctx, address, as.user, as.password)
		return err
	}))
}

// mySQLConnector returns a connector that uses the tunnel, and a new token for each connection.
func (as login) mySQLConnector(cfg *mysql.Config, policy dbtls.Policy) (driver.Connector, error) {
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
	connector, err := mysql.NewConnector(cfg)
	return mySQLConnector{connector, policy}, err
}

// mySQLConnector explains why a server is not trusted. It needs only one attempt, since the driver sends no password as clear text.
type mySQLConnector struct {
	driver.Connector
	policy dbtls.Policy
}

// Connect opens a connection.
func (c mySQLConnector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	err = c.policy.LogIn(func(dbtls.Attempt) (err error) {
		conn, err = c.Connector.Connect(ctx)
		return err
	})
	return conn, c.policy.Advise(err)
}
