package server

import (
	"errors"
	"net"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
)

// Config contains the keys for connections.
type Config struct {
	Host     string              `connect:"database.hostname,required,affects=connection" doc:"Host of the server."`
	Port     int32               `connect:"database.port,default=3306,min=1,max=65535,importance=high,affects=connection" doc:"Port of the server."`
	User     string              `connect:"database.user,required,affects=connection" doc:"User with SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT."`
	Password connectapi.Password `connect:"database.password,default=,importance=high,affects=connection" doc:"Password of the user."`

	SSLMode string `connect:"database.ssl.mode,default=preferred,selects,suggest=disabled|preferred|required|verify_ca|verify_identity|disable|trust|verify-ca|verify-full,affects=connection" doc:"Whether connections are encrypted, and what is verified. The last four are MariaDB's words."`
	CA      string `connect:"database.ssl.ca,default=,selects,importance=low,affects=connection" doc:"PEM file of the authority that signed the server's certificate."`

	Truststore         string              `connect:"database.ssl.truststore,default=,selects,importance=low,affects=connection" doc:"JKS, PKCS12 or PEM file of trusted authorities; default: those of the system."`
	TruststorePassword connectapi.Password `connect:"database.ssl.truststore.password,default=,importance=low,affects=connection" doc:"Password of the trust store."`
	Keystore           string              `connect:"database.ssl.keystore,default=,importance=low,affects=connection" doc:"JKS, PKCS12 or PEM file with the client's certificate and key."`
	KeystorePassword   connectapi.Password `connect:"database.ssl.keystore.password,default=,importance=low,affects=connection" doc:"Password of the key store and its key."`

	InitialStatements string        `connect:"database.initial.statements,default=,importance=low,affects=connection" doc:"SQL that is run on each connection, separated by semicolons. Two semicolons stand for one."`
	ConnectTimeout    time.Duration `connect:"connect.timeout.ms,default=30000,min=100,importance=low" doc:"How long connecting may take."`
	QueryTimeout      time.Duration `connect:"database.query.timeout.ms,default=600000,min=0,importance=low" doc:"How long a query may take, except for those that read rows; 0: no limit."`
	WriteTimeout      int           `connect:"binlog.net.write.timeout,default=0,min=0,importance=low" doc:"Seconds that the server waits while the connector takes no data; 0: an hour."`
	ReadTimeout       int           `connect:"binlog.net.read.timeout,default=0,min=0,importance=low" doc:"Seconds that the server waits for the rest of a request; 0: an hour."`

	awsiam.AuthConfig
	dial.SSHConfig

	isModeNamed bool // see ApplyDriverKeys
}

// CheckAccess returns an error if the settings of the tunnel or of the login do not fit.
func (c *Config) CheckAccess() error {
	login := awsiam.Login{User: c.User, Password: string(c.Password), DisablesTLS: c.mode() == dbtls.Disabled}
	return errors.Join(c.CheckSSH(), c.CheckAuth(login))
}

// Address returns host:port.
func (c *Config) Address() string {
	return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}
