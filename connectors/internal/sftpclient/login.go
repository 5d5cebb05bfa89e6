package sftpclient

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	connectapi "github.com/penstockio/penstock/connect-api"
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
	return config, errors.Join(c.addLogins(config), c.addHostKeyCheck(config))
}

func (c Config) addLogins(config *ssh.ClientConfig) error {
	if c.Key != "" || c.KeyFile != "" {
		signer, err := c.signer()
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

func (c Config) signer() (signer ssh.Signer, err error) {
	setting, pem := "tls.private.key", []byte(c.Key)
	if c.Key == "" {
		setting = "tls.pemfile"
		if pem, err = os.ReadFile(c.KeyFile); err != nil {
			return nil, connectapi.ConfigError(setting, err)
		}
	}

	signer, err = ssh.ParsePrivateKey(pem)
	if _, isEncrypted := errors.AsType[*ssh.PassphraseMissingError](err); isEncrypted {
		setting = "tls.passphrase"
		signer, err = ssh.ParsePrivateKeyWithPassphrase(pem, []byte(c.Passphrase))
	}
	if err != nil {
		return nil, connectapi.ConfigErrorf(setting, "reading the private key: %w; check %s", err, setting)
	}
	return signer, nil
}

// hostKeyAlgorithms are in the order of OpenSSH, so that users see the fingerprint that they know from it.
var hostKeyAlgorithms = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
	ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA,
}

func (c Config) addHostKeyCheck(config *ssh.ClientConfig) error {
	config.HostKeyAlgorithms = hostKeyAlgorithms
	refuse := func(key ssh.PublicKey, why string) error {
		return connectapi.ConfigErrorf(fingerprintKey, "the %s host key of %s, %s, %s. If the server's owner confirms it, put it into %s",
			key.Type(), c.Address(), ssh.FingerprintSHA256(key), why, fingerprintKey)
	}

	if len(c.Fingerprints) > 0 {
		config.HostKeyCallback = func(_ string, _ net.Addr, key ssh.PublicKey) error {
			if !slices.Contains(c.Fingerprints, ssh.FingerprintSHA256(key)) {
				return refuse(key, "is not the expected one")
			}
			return nil
		}
		return nil
	}

	check, err := c.readKnownHosts()
	if err != nil {
		return connectapi.ConfigErrorf("sftp.known.hosts", "reading the known hosts: %w", err)
	}
	known := c.knownAlgorithms(check)
	config.HostKeyAlgorithms = slices.Concat(known, hostKeyAlgorithms)
	config.HostKeyCallback = func(host string, remote net.Addr, key ssh.PublicKey) error {
		switch err := check(host, remote, key); {
		case err == nil:
			return nil
		case len(known) > 0:
			return refuse(key, "is not the one in the file of known hosts")
		}
		return refuse(key, "is not known")
	}
	return nil
}

func (c Config) readKnownHosts() (ssh.HostKeyCallback, error) {
	if c.KnownHosts != "" {
		return knownhosts.New(c.KnownHosts)
	}
	if home, err := os.UserHomeDir(); err == nil {
		if check, err := knownhosts.New(filepath.Join(home, ".ssh", "known_hosts")); !errors.Is(err, fs.ErrNotExist) {
			return check, err
		}
	}
	return knownhosts.New()
}

// knownAlgorithms returns those of the keys that are known for the server, which may have others too. The library only tells
// them in its error for a wrong key.
func (c Config) knownAlgorithms(check ssh.HostKeyCallback) (algorithms []string) {
	wrong, _ := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	mismatch, ok := errors.AsType[*knownhosts.KeyError](check(c.Address(), &net.TCPAddr{IP: net.IPv4zero}, wrong))
	if !ok {
		return nil
	}

	for _, known := range mismatch.Want {
		if known.Key.Type() == ssh.KeyAlgoRSA {
			algorithms = append(algorithms, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		}
		algorithms = append(algorithms, known.Key.Type())
	}
	return algorithms
}

// classifyLogin returns a ConfigError for a refused host key or user, and marks other errors as retriable.
func (c Config) classifyLogin(err error) error {
	if refused, ok := errors.AsType[*connectapi.Error](err); ok {
		return refused
	}
	if strings.Contains(err.Error(), "unable to authenticate") { // the library has no type for it
		return connectapi.ConfigErrorf("sftp.username", "%s refuses the login of %s; check sftp.password or the private key: %w",
			c.Address(), c.User, err)
	}
	return connectapi.Retry(fmt.Errorf("the SFTP server %s is unreachable: %w", c.Address(), err), 0)
}
