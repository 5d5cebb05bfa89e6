package server

import (
	"crypto/tls"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tlsconfig"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/connectors/internal/dial"
	"github.com/penstockio/penstock/internal/settingname"
)

// Config contains the keys for connections.
type Config struct {
	Host       string              `connect:"database.hostname,required,affects=connection" doc:"Host of the server. For failover, list several as host,host:port."`
	Port       int32               `connect:"database.port,default=5432,min=1,max=65535,importance=high,affects=connection" doc:"Port of the hosts that name none."`
	User       string              `connect:"database.user,required,affects=connection" doc:"User with the attribute REPLICATION, and with SELECT on the tables."`
	Password   connectapi.Password `connect:"database.password,default=,importance=high,affects=connection" doc:"Password of the user."`
	Database   string              `connect:"database.dbname,required,affects=connection" doc:"Database whose changes are captured."`
	ServerType string              `connect:"database.targetServerType,default=auto,suggest=auto|any|primary|master|secondary|slave,importance=low,affects=connection" doc:"Which kind of server is used. With auto it is the primary if there are several hosts, and else any."`

	SSLMode        string              `connect:"database.sslmode,default=prefer,selects,suggest=disable|allow|prefer|require|verify-ca|verify-full,affects=connection" doc:"Whether connections are encrypted, and what is verified."`
	SSLRootCert    string              `connect:"database.sslrootcert,default=,importance=low,affects=connection" doc:"PEM file of the trusted authorities; default: those of the system."`
	SSLCert        string              `connect:"database.sslcert,default=,importance=low,affects=connection" doc:"PEM file with the client's certificate."`
	SSLKey         string              `connect:"database.sslkey,default=,importance=low,affects=connection" doc:"File with the client's key: PEM, DER, or PKCS12 together with the certificate."`
	SSLPassword    connectapi.Password `connect:"database.sslpassword,default=,importance=low,affects=connection" doc:"Password of that key."`
	SSLFactory     string              `connect:"database.sslfactory,default=,importance=low,affects=connection" doc:"With org.postgresql.ssl.NonValidatingFactory, the server's certificate is verified only if database.sslrootcert is set."`
	ChannelBinding string              `connect:"database.channelBinding,default=prefer,suggest=disable|prefer|require,importance=low,affects=connection" doc:"Whether the login is bound to the TLS connection (SCRAM-SHA-256-PLUS)."`

	InitialStatements string        `connect:"database.initial.statements,default=,importance=low,affects=connection" doc:"SQL that is run on each connection, separated by semicolons. Two semicolons stand for one. Replication connections run only SET."`
	KeepsAlive        bool          `connect:"database.tcpKeepAlive,default=true,importance=low" doc:"Whether TCP probes find broken connections."`
	ConnectTimeout    time.Duration `connect:"connect.timeout.ms,default=30000,min=100,importance=low" doc:"How long connecting to a host may take."`
	QueryTimeout      time.Duration `connect:"database.query.timeout.ms,default=600000,min=0,importance=low" doc:"How long a query may take, except for those that read rows; 0: no limit."`

	awsiam.AuthConfig
	dial.SSHConfig
}

// ApplicationPrefix begins the application_name of all connections.
const ApplicationPrefix = "penstock-"

// Target is a checked configuration for connections.
type Target struct {
	Config

	// Application is the name under which the server lists the connections.
	Application string

	policy         dbtls.Policy
	hosts          []host
	sessionPoolers sync.Map // has the hosts that have passed [Conn.checkPooler] as poolers
}

type host struct {
	name string
	port uint16
}

func (h host) String() string {
	return net.JoinHostPort(h.name, strconv.Itoa(int(h.port)))
}

// NewTarget checks the configuration of a connector, whose modes must be in lower case. raw has the settings that the user has given.
func NewTarget(cfg Config, connector string, raw map[string]string) (*Target, error) {
	t := &Target{Config: cfg, Application: applicationName(connector)}
	t.policy = dbtls.Policy{
		IsModeNamed:      strings.TrimSpace(raw["database.sslmode"]) != "",
		HasAuthority:     cfg.SSLRootCert != "",
		UsesToken:        cfg.UsesIAM(),
		AuthoritySetting: settingname.Of("database.sslrootcert"),
		ModeSetting:      settingname.Of("database.sslmode"),
	}
	for text := range strings.SplitSeq(cfg.Host, ",") {
		h, ok := parseHost(strings.TrimSpace(text), uint16(cfg.Port))
		if !ok {
			return nil, cdc.InvalidValue("database.hostname", cfg.Host, "the form is host or host:port, and commas separate several")
		}
		t.hosts, t.policy.Hosts = append(t.hosts, h), append(t.policy.Hosts, h.name)
	}

	switch strings.TrimPrefix(cfg.SSLFactory, "org.postgresql.ssl.") {
	case "", "LibPQFactory", "DefaultJavaSSLFactory":
	case "NonValidatingFactory":
		t.policy.IsModeNamed = true
		if t.verifiesServer() {
			t.SSLMode = "require"
		}
	default:
		return nil, cdc.InvalidValue("database.sslfactory", cfg.SSLFactory,
			"Java classes can't run in this connector; use "+settingname.Of("database.sslmode")+" and "+
				settingname.Of("database.sslrootcert"))
	}

	t.policy.Mode, _ = dbtls.ParseMode(t.SSLMode)
	if mode := t.policy.EffectiveMode(); mode != t.policy.Mode {
		t.SSLMode = modeNames[mode]
	}
	login := awsiam.Login{User: t.User, Password: string(t.Password), DisablesTLS: t.SSLMode == "disable"}
	if err := errors.Join(t.CheckSSH(), t.CheckAuth(login)); err != nil {
		return nil, err
	}
	return t, nil
}

var modeNames = map[dbtls.Mode]string{dbtls.Required: "require", dbtls.VerifyCA: "verify-ca", dbtls.VerifyName: "verify-full"}

// applicationName returns a name that the server keeps as it is.
func applicationName(connector string) string {
	name := ApplicationPrefix + strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, connector)
	return name[:min(len(name), MaxNameBytes)]
}

func parseHost(text string, defaultPort uint16) (h host, ok bool) {
	h = host{strings.Trim(text, "[]"), defaultPort}
	if name, portText, err := net.SplitHostPort(text); err == nil {
		port, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return h, false
		}
		h = host{name, uint16(port)}
	}
	return h, h.name != "" && !strings.ContainsAny(h.name, "/ @")
}

// Address returns the hosts with their ports.
func (t *Target) Address() string {
	addresses := make([]string, len(t.hosts))
	for i, h := range t.hosts {
		addresses[i] = h.String()
	}
	return strings.Join(addresses, ",")
}

// accepts reports whether a server is of the kind that database.targetServerType asks for.
func (t *Target) accepts(c *Conn) bool {
	switch t.ServerType {
	case "primary", "master":
		return !c.IsStandby
	case "secondary", "slave":
		return c.IsStandby
	case "auto":
		return !c.IsStandby || len(t.hosts) == 1
	}
	return true
}

func (t *Target) verifiesServer() bool {
	return strings.HasPrefix(t.SSLMode, "verify-")
}

// tlsAttempts returns the ways in which a host is tried. Nil is no encryption. The files are read each time, since
// certificates get renewed.
func (t *Target) tlsAttempts(h host) ([]*tls.Config, error) {
	if t.SSLMode == "disable" {
		return []*tls.Config{nil}, nil
	}

	cfg, err := tlsconfig.New(t.tlsOptions())
	if err != nil {
		return nil, err
	}
	cfg.ServerName = h.name

	switch t.SSLMode {
	case "allow":
		return []*tls.Config{nil, cfg}, nil
	case "prefer":
		return []*tls.Config{cfg, nil}, nil
	}
	return []*tls.Config{cfg}, nil
}

func (t *Target) tlsOptions() tlsconfig.Options {
	options := tlsconfig.Options{Client: tlsconfig.Store{Path: t.SSLKey, Password: t.SSLPassword, Setting: "database.sslkey"}}
	if isPKCS12 := strings.HasSuffix(t.SSLKey, ".p12") || strings.HasSuffix(t.SSLKey, ".pfx"); !isPKCS12 {
		options.Client.CertificatePath = t.SSLCert
	}

	if !t.verifiesServer() {
		options.Verify = tlsconfig.VerifyNone
		return options
	}
	if t.SSLMode == "verify-ca" {
		options.Verify = tlsconfig.VerifyCA
	}
	if t.SSLRootCert == "system" { // as in libpq, it also asks for the server's name
		options.Verify = tlsconfig.VerifyFull
		return options
	}
	options.Authorities = []tlsconfig.Store{{Path: t.SSLRootCert, Setting: "database.sslrootcert"}}
	return options
}
