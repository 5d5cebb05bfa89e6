package topics

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"time"

	"github.com/penstockio/penstock/internal/peer"
)

// sessionKeyValue is the value of a session key (KIP-507).
type sessionKeyValue struct {
	Key               string `json:"key"` // base64
	Algorithm         string `json:"algorithm"`
	CreationTimestamp int64  `json:"creation-timestamp"` // Unix ms
}

// SessionKey returns the key by which workers of the group sign calls to each other. ok is false if none has
// been read yet.
func (c *Config) SessionKey() (key peer.Key, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sessionKey, c.sessionKey.Secret != nil
}

func encodeSessionKey(key peer.Key) []byte {
	return encodeJSON(sessionKeyValue{
		Key:               base64.StdEncoding.EncodeToString(key.Secret),
		Algorithm:         key.Algorithm,
		CreationTimestamp: key.Created.UnixMilli(),
	})
}

func (c *Config) applySessionKey(value []byte) error {
	var v sessionKeyValue
	if err := json.Unmarshal(value, &v); err != nil {
		return err
	}
	secret, err := base64.StdEncoding.DecodeString(v.Key)
	if err != nil {
		return err
	}
	if len(secret) == 0 {
		return errors.New("it holds no key")
	}

	c.sessionKey = peer.Key{Secret: secret, Algorithm: v.Algorithm, Created: time.UnixMilli(v.CreationTimestamp)}
	return nil
}
