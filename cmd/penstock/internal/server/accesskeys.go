package server

import (
	"fmt"
	"path/filepath"
	"sync"

	"github.com/penstockio/penstock/runtime/providers"
)

// accessKeys seals the secrets of access keys with the keys that seal those of connectors. It touches the key file only
// when it is first needed, so a broker without access keys needs none.
type accessKeys struct {
	file      string
	mustExist bool // otherwise the file is created if it is missing

	mu   sync.Mutex
	ring *providers.Keyring
}

func newAccessKeys(s *Settings) *accessKeys {
	if file := s.Get("secrets.key.file", ""); file != "" {
		return &accessKeys{file: file, mustExist: true}
	}

	keys := &accessKeys{file: filepath.Join(s.Get("data-dir", DefaultDataDir), "keys", "secrets.key")}
	if s.remoteState != nil {
		keys.ring, keys.mustExist = s.remoteState.keyring, true
	}
	return keys
}

func (a *accessKeys) seal(user, secret string) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.ring == nil && !a.mustExist {
		if err := providers.EnsureKeyFile(a.file); err != nil {
			return "", fmt.Errorf("making the key for secrets: %w", err)
		}
	}
	if err := a.readLocked(); err != nil {
		return "", err
	}
	return a.ring.SealAccessKey(user, secret), nil
}

func (a *accessKeys) open(user, sealed string) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if err := a.readLocked(); err != nil {
		return "", err
	}
	return a.ring.OpenAccessKey(user, sealed)
}

func (a *accessKeys) readLocked() (err error) {
	if a.ring == nil {
		a.ring, err = providers.ReadKeyring(a.file)
	}
	return err
}
