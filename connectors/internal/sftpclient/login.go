package sftpclient

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/sshlogin"
	"github.com/penstockio/penstock/internal/settingname"
)

const fingerprintKey = "sftp.host.key.fingerprint"

// Config has the settings of a connection.
type Config struct {
	Host       string              `connect:"sftp.host,default=,importance=high,group=SFTP,affects=connection" doc:"Host of the SFTP server."`
	Port       int                 `connect:"sftp.port,default=22,min=1,max=65535,group=SFTP,affects=connection" doc:"Port of the server."`
	User       string              `connect:"sftp.username,default=,group=SFTP,affects=connection" doc:"User."`
	Password   connectapi.Password `connect:"sftp.password,default=,group=SFTP,affects=connection" doc:"Password of that user."`
	KeyFile    string              `connect:"tls.pemfile,default=,group=SFTP,affects=connection" doc:"File with the user's private key, in the format of PEM or OpenSSH."`
	Key        connectapi.Password `connect:"tls.private.key,default=,importance=low,group=SFTP,affects=connection" doc:"That key itself."`
	Passphrase connectapi.Password `connect:"tls.passphrase,default=,importance=low,group=SFTP,affects=connection" doc:"Passphrase of the key."`

	Fingerprints []string      `connect:"sftp.host.key.fingerprint,default=,importance=high,group=SFTP,affects=connection" doc:"Fingerprints of the server's host keys, such as SHA256:…, as ssh-keygen -l prints them."`
	KnownHosts   string        `connect:"sftp.known.hosts,default=,group=SFTP,affects=connection" doc:"File with the host keys, if there is no fingerprint. Empty: ~/.ssh/known_hosts."`
	Timeout      time.Duration `connect:"sftp.timeout.ms,default=60000,min=1,importance=low,group=SFTP" doc:"Time for which the server may be silent before the connection is opened again."`
}

// OtherKeys describes the keys of Confluent's connectors that are not fields of Config.
var OtherKeys = []connectapi.OtherKey{
	{Pattern: `kerberos\..+|sftp\.proxy\..+|proxy\.(username|password)`, Refused: "Kerberos and proxies are not supported"},
	{Pattern: `tls\.public\.key`, Ignored: "it follows from the private key"},
}

// Address returns the host with the port.
func (c Config) Address() string {
	return net.JoinHostPort(strings.Trim(c.Host, "[]"), strconv.Itoa(c.Port))
}

// clientConfig reads the files of keys, so that a new connection sees when they were replaced.
func (c Config) clientConfig() (*ssh.ClientConfig, error) {
	if c.Host == "" {
		return nil, connectapi.ConfigErrorf("sftp.host", "is needed")
	}
	if c.User == "" {
		return nil, connectapi.ConfigErrorf("sftp.username", "is needed")
	}

	config := &ssh.ClientConfig{User: c.User}
	return config, errors.Join(c.addLogins(config), c.hostKeys().AddCheck(config))
}

func (c Config) addLogins(config *ssh.ClientConfig) error {
	if c.Key != "" || c.KeyFile != "" {
		signer, err := c.privateKey().Signer()
		if err != nil {
			return err
		}
		config.Auth = append(config.Auth, ssh.PublicKeys(signer))
	}

	if password := string(c.Password); password != "" {
		answer := func(_, _ string, questions []string, _ []bool) ([]string, error) {
			return slices.Repeat([]string{password}, len(questions)), nil
		}
		config.Auth = append(config.Auth, ssh.Password(password), ssh.KeyboardInteractive(answer))
	}
	return nil
}

func (c Config) privateKey() sshlogin.PrivateKey {
	return sshlogin.PrivateKey{
		File:              c.KeyFile,
		Text:              c.Key,
		Passphrase:        c.Passphrase,
		FileSetting:       "tls.pemfile",
		TextSetting:       "tls.private.key",
		PassphraseSetting: "tls.passphrase",
	}
}

func (c Config) hostKeys() sshlogin.HostKeys {
	return sshlogin.HostKeys{
		Address:           c.Address(),
		Fingerprints:      c.Fingerprints,
		KnownHosts:        c.KnownHosts,
		KnownHostsSetting: "sftp.known.hosts",
		TrustSetting:      fingerprintKey,
	}
}

// classifyLogin returns a ConfigError for a refused host key or user, and marks other errors as retriable.
func (c Config) classifyLogin(err error) error {
	if refused, ok := errors.AsType[*connectapi.Error](err); ok {
		return refused
	}
	if sshlogin.IsRefused(err) {
		return connectapi.ConfigErrorf("sftp.username", "%s refuses the login of %s; check %s or the private key: %w",
			c.Address(), c.User, settingname.Of("sftp.password"), err)
	}
	return connectapi.Retry(fmt.Errorf("the SFTP server %s is unreachable: %w", c.Address(), err), 0)
}
