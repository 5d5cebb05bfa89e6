package dial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/internal/sshlogin"
	"github.com/penstockio/penstock/internal/settingname"
)

// HostKey is the setting that turns the tunnel on.
const HostKey = "ssh.host"

const (
	userKey        = "ssh.user"
	keyFileKey     = "ssh.key.file"
	knownHostsKey  = "ssh.known.hosts"
	fingerprintKey = "ssh.host.key.fingerprint"

	defaultTimeout = 30 * time.Second
)

// SSHConfig has the settings of a tunnel. With the zero value, connections are direct.
type SSHConfig struct {
	SSHHost        string              `connect:"ssh.host,default=,selects,group=SSH,affects=connection" doc:"SSH server through which the database is reached, as host or host:port; default: none."`
	SSHUser        string              `connect:"ssh.user,default=,group=SSH,affects=connection" doc:"User on the SSH server."`
	SSHKeyFile     string              `connect:"ssh.key.file,default=,group=SSH,affects=connection" doc:"File with that user's private key, in the format of OpenSSH or PEM."`
	SSHKey         connectapi.Password `connect:"ssh.key,default=,importance=low,group=SSH,affects=connection" doc:"The private key itself, in the place of ssh.key.file."`
	SSHPassphrase  connectapi.Password `connect:"ssh.key.passphrase,default=,importance=low,group=SSH,affects=connection" doc:"Passphrase of the private key."`
	SSHKnownHosts  string              `connect:"ssh.known.hosts,default=,group=SSH,affects=connection" doc:"File with the host key of the SSH server; default: ~/.ssh/known_hosts."`
	SSHFingerprint string              `connect:"ssh.host.key.fingerprint,default=,importance=low,group=SSH,affects=connection" doc:"Fingerprints of the host keys, such as SHA256:…, in the place of ssh.known.hosts. Commas separate several."`
	SSHTimeout     time.Duration       `connect:"ssh.timeout.ms,default=30000,min=1000,importance=low,group=SSH" doc:"How long the SSH server may be silent before the tunnel is opened again."`
}

// Error is a failure to reach a database that was not caused by the database itself.
type Error struct {
	Key         string // the setting to look at
	Text        string
	IsTransient bool // another attempt may succeed
}

func (e *Error) Error() string { return e.Text }

// Blame returns err as a connectapi.ConfigError of the setting e.Key. err is e, or an error that wraps it.
func (e *Error) Blame(err error) error {
	if e.IsTransient {
		err = connectapi.NotConnectedError(err)
	}
	return connectapi.ConfigError(e.Key, err)
}

// HasTunnel reports whether connections go through an SSH server.
func (c SSHConfig) HasTunnel() bool { return c.SSHHost != "" }

// CheckSSH returns a connectapi.ConfigError if the settings are incomplete. It reads no files, and connects to nothing.
func (c SSHConfig) CheckSSH() error {
	hasKey := c.SSHKeyFile != "" || c.SSHKey != ""
	if !c.HasTunnel() {
		if hasKey || c.SSHUser != "" {
			return connectapi.ConfigErrorf(HostKey, "the other ssh settings need %s: set it, or remove them",
				settingname.Of(HostKey))
		}
		return nil
	}

	host, port, err := net.SplitHostPort(c.address())
	_, portErr := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || portErr != nil || host == "" || strings.ContainsAny(host, "@/ "):
		return connectapi.ConfigErrorf(HostKey, "%s must have the form host or host:port. The user goes into %s",
			settingname.Of(HostKey), settingname.Of(userKey))
	case c.SSHUser == "":
		return connectapi.ConfigErrorf(userKey, "%s needs %s, the user on the SSH server",
			settingname.Of(HostKey), settingname.Of(userKey))
	case !hasKey:
		return connectapi.ConfigErrorf(keyFileKey, "%s needs %s, the file with the user's private key",
			settingname.Of(HostKey), settingname.Of(keyFileKey))
	}
	return nil
}

// IdleSSHKeys returns the settings that have no effect without a tunnel.
func (c SSHConfig) IdleSSHKeys() idlekeys.Condition {
	return idlekeys.When(!c.HasTunnel(), "without "+settingname.Of(HostKey),
		userKey, keyFileKey, "ssh.key", "ssh.key.passphrase", knownHostsKey, fingerprintKey, "ssh.timeout.ms")
}

// Dial connects to an address, through the tunnel if there is one. The errors of a tunnel are an [*Error].
func (c SSHConfig) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if !c.HasTunnel() {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return tunnelFor(c).dial(ctx, address)
}

// OpenTunnel logs in to the SSH server, if there is one. It is for drivers that hide the errors of [SSHConfig.Dial].
func (c SSHConfig) OpenTunnel(ctx context.Context) error {
	if !c.HasTunnel() {
		return nil
	}

	t := tunnelFor(c)
	s, err := t.acquire(ctx)
	if err == nil {
		s.release()
	}
	return err
}

// KeepName is a resolver for drivers that look up a host before they dial. It leaves that to the SSH server, which may be the
// only one that knows the name.
func KeepName(_ context.Context, host string) ([]string, error) {
	return []string{host}, nil
}

// address returns the SSH server with its port.
func (c SSHConfig) address() string {
	if _, _, err := net.SplitHostPort(c.SSHHost); err == nil {
		return c.SSHHost
	}
	return net.JoinHostPort(strings.Trim(c.SSHHost, "[]"), "22")
}

func (c SSHConfig) timeout() time.Duration { return cmp.Or(c.SSHTimeout, defaultTimeout) }

// clientConfig reads the files of keys, so that a new tunnel sees when they were replaced.
func (c SSHConfig) clientConfig() (*ssh.ClientConfig, error) {
	signer, err := sshlogin.PrivateKey{
		File:              c.SSHKeyFile,
		Text:              c.SSHKey,
		Passphrase:        c.SSHPassphrase,
		FileSetting:       keyFileKey,
		TextSetting:       "ssh.key",
		PassphraseSetting: "ssh.key.passphrase",
	}.Signer()
	if err != nil {
		return nil, err
	}

	hostKeys := sshlogin.HostKeys{
		Address:           c.address(),
		Fingerprints:      strings.Fields(strings.ReplaceAll(c.SSHFingerprint, ",", " ")),
		KnownHosts:        c.SSHKnownHosts,
		KnownHostsSetting: knownHostsKey,
		TrustSetting:      knownHostsKey,
	}
	if len(hostKeys.Fingerprints) > 0 {
		hostKeys.TrustSetting = fingerprintKey
	}

	config := &ssh.ClientConfig{User: c.SSHUser, Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}}
	return config, hostKeys.AddCheck(config)
}

// loginError explains why a login to the SSH server has failed.
func (c SSHConfig) loginError(err error) *Error {
	if refusal, isOfSetting := errors.AsType[*connectapi.Error](err); isOfSetting {
		return &Error{Key: refusal.Key, Text: "opening the SSH tunnel: " + refusal.Error()}
	}
	if sshlogin.IsRefused(err) {
		return &Error{Key: userKey, Text: fmt.Sprintf("the SSH server %s refuses the key of user %s. Check the user, and that "+
			"the public key is in the user's authorized_keys", c.address(), c.SSHUser)}
	}
	return c.unreachableError(err)
}

func (c SSHConfig) unreachableError(err error) *Error {
	text := fmt.Sprintf("the SSH server %s is unreachable: %v. Check its address, and that it is running", c.address(), err)
	return &Error{Key: HostKey, Text: text, IsTransient: true}
}

// forwardingError explains why the SSH server has not connected to a database.
func (c SSHConfig) forwardingError(address string, err error) *Error {
	refusal, isRefusal := errors.AsType[*ssh.OpenChannelError](err)
	if isRefusal && refusal.Reason == ssh.Prohibited {
		return &Error{Key: HostKey, Text: fmt.Sprintf("the SSH server %s does not let user %s connect to %s. Allow that with "+
			"AllowTcpForwarding and PermitOpen in its sshd_config", c.address(), c.SSHUser, address)}
	}

	cause := err.Error()
	if isRefusal {
		cause = refusal.Message
	}
	return &Error{Key: HostKey, IsTransient: true, Text: fmt.Sprintf("the SSH server %s has not reached %s: %.200s. Check that "+
		"the database is running, and that this is its address as the SSH server sees it", c.address(), address, cause)}
}
