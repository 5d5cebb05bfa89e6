package sshlogin

import (
	"crypto/ed25519"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/grants"
	"github.com/penstockio/penstock/internal/settingname"
)

// PrivateKey is the key with which a user logs in.
type PrivateKey struct {
	File       string
	Text       connectapi.Password // takes the place of File
	Passphrase connectapi.Password

	FileSetting, TextSetting, PassphraseSetting string
}

// Signer reads the key.
func (k PrivateKey) Signer() (signer ssh.Signer, err error) {
	setting, pem := k.TextSetting, []byte(k.Text)
	if k.Text == "" {
		setting = k.FileSetting
		if err := grants.Require(grants.SSHKeys, k.File); err != nil { // any key on the worker's disk is one of the worker
			return nil, connectapi.ConfigError(setting, err)
		}
		if pem, err = os.ReadFile(k.File); err != nil {
			return nil, connectapi.ConfigError(setting, err)
		}
	}

	signer, err = ssh.ParsePrivateKey(pem)
	if _, isEncrypted := errors.AsType[*ssh.PassphraseMissingError](err); isEncrypted {
		setting = k.PassphraseSetting
		signer, err = ssh.ParsePrivateKeyWithPassphrase(pem, []byte(k.Passphrase))
	}
	if err != nil {
		return nil, connectapi.ConfigErrorf(setting, "reading the private key: %w; check %s",
			err, settingname.Of(setting))
	}
	return signer, nil
}

// HostKeys holds the settings against which a server's host key is checked.
type HostKeys struct {
	Address      string   // host:port
	Fingerprints []string // take the place of KnownHosts
	KnownHosts   string   // a file; empty: ~/.ssh/known_hosts

	KnownHostsSetting string

	// TrustSetting is the setting into which a user should put a host key that was refused.
	TrustSetting string
}

// hostKeyAlgorithms are in the order of OpenSSH, so that users see the fingerprint that they know from it.
var hostKeyAlgorithms = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
	ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA,
}

// AddCheck makes a client refuse a server that has another key.
func (h HostKeys) AddCheck(config *ssh.ClientConfig) error {
	config.HostKeyAlgorithms = hostKeyAlgorithms
	if len(h.Fingerprints) > 0 {
		config.HostKeyCallback = func(_ string, _ net.Addr, key ssh.PublicKey) error {
			if !slices.Contains(h.Fingerprints, ssh.FingerprintSHA256(key)) {
				return h.refuse(key, "is not the expected one")
			}
			return nil
		}
		return nil
	}

	check, err := h.readKnownHosts()
	if err != nil {
		return connectapi.ConfigErrorf(h.KnownHostsSetting, "reading the known hosts: %w", err)
	}
	known := h.knownAlgorithms(check)
	config.HostKeyAlgorithms = slices.Concat(known, hostKeyAlgorithms)
	config.HostKeyCallback = func(host string, remote net.Addr, key ssh.PublicKey) error {
		switch err := check(host, remote, key); {
		case err == nil:
			return nil
		case len(known) > 0:
			return h.refuse(key, "is not the one in the file of known hosts")
		}
		return h.refuse(key, "is not known")
	}
	return nil
}

func (h HostKeys) refuse(key ssh.PublicKey, why string) error {
	return connectapi.ConfigErrorf(h.TrustSetting,
		"the %s host key of %s, %s, %s. If the server's owner confirms it, put it into %s",
		key.Type(), h.Address, ssh.FingerprintSHA256(key), why, settingname.Of(h.TrustSetting))
}

func (h HostKeys) readKnownHosts() (ssh.HostKeyCallback, error) {
	if h.KnownHosts != "" {
		return knownhosts.New(h.KnownHosts)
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
func (h HostKeys) knownAlgorithms(check ssh.HostKeyCallback) (algorithms []string) {
	wrong, _ := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	mismatch, ok := errors.AsType[*knownhosts.KeyError](check(h.Address, &net.TCPAddr{IP: net.IPv4zero}, wrong))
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

// IsRefused reports whether the error of a handshake says that the server has refused the user.
func IsRefused(err error) bool {
	return strings.Contains(err.Error(), "unable to authenticate") // the library has no type for it
}
