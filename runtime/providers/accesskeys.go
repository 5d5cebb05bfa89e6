package providers

import "errors"

// No connector has an empty name, so a sealed access key can't be opened as the secret of one.
func accessKeyBinding(user string) (connector, key string) { return "", "access.key/" + user }

// SealAccessKey returns the secret of a user's access key as it is stored. The keyring must not be nil.
func (k *Keyring) SealAccessKey(user, secret string) string {
	connector, key := accessKeyBinding(user)
	return k.seal(connector, key, secret)
}

// OpenAccessKey returns the secret that SealAccessKey has sealed for the same user.
func (k *Keyring) OpenAccessKey(user, sealed string) (string, error) {
	connector, key := accessKeyBinding(user)
	secret, err := k.open(connector, key, sealed)
	if err != nil {
		return "", errors.New("it was sealed with a key that is not in secrets.key.file, or is damaged")
	}
	return secret, nil
}
