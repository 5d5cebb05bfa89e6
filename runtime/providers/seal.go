package providers

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/localfile"
)

const (
	// sealedProvider is the name of the built-in provider. Its references are ${sealed:id of the key:ciphertext}.
	sealedProvider = "sealed"

	keyBytes   = 32
	keyIDBytes = 4
)

var sealedReference = regexp.MustCompile(`\$\{` + sealedProvider + `:(\w+):([\w-]+)\}`)

// Keyring seals secrets and opens them. Nil has no keys.
type Keyring struct {
	file string
	keys []sealingKey // the first one seals

	providers *Providers // whose references are left unsealed; may be nil
}

// With returns a keyring that leaves the references to some providers unsealed, besides those to the usual ones.
func (k *Keyring) With(p *Providers) *Keyring {
	if k == nil {
		return nil
	}
	return &Keyring{file: k.file, keys: k.keys, providers: p}
}

type sealingKey struct {
	id       string
	cipher   cipher.AEAD
	nonceKey []byte
}

// ReadKeyring reads a file with one key in each line, as base64.
func ReadKeyring(file string) (*Keyring, error) {
	const remedy = "copy keys/secrets.key from the server's data directory, or make a first key with openssl rand -base64 32"
	content, err := allowedPaths(nil).read(file)
	if err != nil {
		return nil, fmt.Errorf("secrets.key.file: %w: %s", err, remedy)
	}

	ring, err := ParseKeyring(file, content)
	if err != nil {
		return nil, fmt.Errorf("secrets.key.file: %w: %s", err, remedy)
	}
	return ring, nil
}

// ParseKeyring is like [ReadKeyring] for the content of such a file. origin is what messages call it.
func ParseKeyring(origin, content string) (*Keyring, error) {
	ring := &Keyring{file: origin}
	for _, line := range strings.Fields(content) {
		secret, err := base64.StdEncoding.DecodeString(line)
		if err != nil || len(secret) != keyBytes {
			return nil, fmt.Errorf("each line of %s must be %d bytes in base64", origin, keyBytes)
		}
		key, err := newSealingKey(secret)
		if err != nil {
			return nil, err
		}
		ring.keys = append(ring.keys, key)
	}
	if len(ring.keys) == 0 {
		return nil, fmt.Errorf("%s is empty", origin)
	}
	return ring, nil
}

func newSealingKey(secret []byte) (sealingKey, error) {
	derived, err := hkdf.Key(sha256.New, secret, nil, "penstock sealed secrets 1", 2*keyBytes+keyIDBytes)
	if err != nil {
		return sealingKey{}, err
	}
	block, err := aes.NewCipher(derived[:keyBytes])
	if err != nil {
		return sealingKey{}, err
	}

	key := sealingKey{id: hex.EncodeToString(derived[2*keyBytes:]), nonceKey: derived[keyBytes : 2*keyBytes]}
	key.cipher, err = cipher.NewGCM(block)
	return key, err
}

// EnsureKeyFile writes a new key into a file, unless that exists. The key is durable when it returns.
func EnsureKeyFile(file string) error {
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	secret := make([]byte, keyBytes)
	_, _ = rand.Read(secret) // it never fails
	if err := localfile.WriteDurably(file, []byte(base64.StdEncoding.EncodeToString(secret)+"\n")); err != nil {
		return err
	}
	return localfile.SyncFolder(filepath.Dir(filepath.Dir(file))) // the file's folder may be new too
}

// binding returns what a sealed secret is bound to (I4).
func binding(connector, key string) []byte { return fmt.Appendf(nil, "%q%q", connector, key) }

// seal returns the reference for a secret. The nonce follows from all that is sealed, so equal input gives an equal
// reference, and different input never shares a nonce.
func (k *Keyring) seal(connector, key, secret string) string {
	sealer, bound := k.keys[0], binding(connector, key)
	mac := hmac.New(sha256.New, sealer.nonceKey)
	mac.Write(bound)
	mac.Write([]byte(secret))
	nonce := mac.Sum(nil)[:sealer.cipher.NonceSize()]

	sealed := sealer.cipher.Seal(slices.Clone(nonce), nonce, []byte(secret), bound)
	return fmt.Sprintf("${%s:%s:%s}", sealedProvider, sealer.id, base64.RawURLEncoding.EncodeToString(sealed))
}

// open returns the secret of a reference.
func (k *Keyring) open(connector, key, reference string) (string, error) {
	groups := sealedReference.FindStringSubmatch(reference)
	if groups == nil {
		return "", errors.New("the sealed secret is damaged: set it again")
	}
	id := groups[1]
	if k == nil {
		return "", fmt.Errorf("the secret is sealed with the key %s, and this worker has no key: set secrets.key.file "+
			"to a copy of the other workers' file, which a server has in keys/secrets.key of its data directory", id)
	}
	i := slices.IndexFunc(k.keys, func(key sealingKey) bool { return key.id == id })
	if i < 0 {
		return "", fmt.Errorf("the secret is sealed with the key %s, and %s has a different one, %s: give all workers "+
			"the same secrets.key.file or, if that key is lost, set the secret again", id, k.file, k.keys[0].id)
	}

	opener := k.keys[i].cipher
	if sealed, err := base64.RawURLEncoding.DecodeString(groups[2]); err == nil && len(sealed) >= opener.NonceSize() {
		nonce, ciphertext := sealed[:opener.NonceSize()], sealed[opener.NonceSize():]
		if secret, err := opener.Open(nil, nonce, ciphertext, binding(connector, key)); err == nil {
			return string(secret), nil
		}
	}
	return "", errors.New("the secret was sealed for another connector or key, or is damaged: set it again")
}

// Seal returns a connector's configuration with its literal secrets sealed. keys are those of the plugin, and may be nil.
func (k *Keyring) Seal(connector string, cfg map[string]string, keys *connectapi.ConfigDef) map[string]string {
	if k == nil {
		return cfg
	}

	sealed := make(map[string]string, len(cfg))
	for key, value := range cfg {
		prefix, salt, hasSalt := strings.Cut(key, saltMarker)
		value = k.providers.replaceSecrets(key, value, keys, func(secret string) string { return k.seal(connector, prefix, secret) })
		if hasSalt && !sealedReference.MatchString(salt) {
			key = prefix + saltMarker + k.seal(connector, prefix, salt)
		}
		sealed[key] = value
	}
	return sealed
}

// replaceSecrets replaces each stretch of a value that has to be sealed. p may be nil.
func (p *Providers) replaceSecrets(key, value string, keys *connectapi.ConfigDef, replace func(secret string) string) string {
	switch {
	case isSecret(key, value, keys):
		return p.replaceLiterals(value, replace)
	case isWebhookURL(key, keys):
		return ReplaceWebhookPath(value, func(path string) string { return p.replaceLiterals(path, replace) })
	}
	return value
}

// Unseal returns a connector's configuration with its secrets as the user gave them. What can't be opened stays, and the
// error joins an *UnresolvedError for each.
func (k *Keyring) Unseal(connector string, cfg map[string]string) (map[string]string, error) {
	return k.replaceSealed(connector, cfg, func(_, secret string) string { return secret })
}

// Reseal returns the configuration of one connector with its secrets sealed for another.
func (k *Keyring) Reseal(from, to string, cfg map[string]string) (map[string]string, error) {
	return k.replaceSealed(from, cfg, func(key, secret string) string { return k.seal(to, key, secret) })
}

func (k *Keyring) replaceSealed(
	connector string, cfg map[string]string, replace func(key, secret string) string,
) (map[string]string, error) {
	var problems []error
	replaced := make(map[string]string, len(cfg))
	for key, value := range cfg {
		prefix, _, _ := strings.Cut(key, saltMarker)
		open := func(reference string) string {
			secret, err := k.open(connector, prefix, reference)
			if err != nil {
				problems = append(problems, &UnresolvedError{Key: HideSalts(key), Reference: connectapi.Hidden, Err: err})
				return reference
			}
			return replace(prefix, secret)
		}
		replaced[sealedReference.ReplaceAllStringFunc(key, open)] = sealedReference.ReplaceAllStringFunc(value, open)
	}
	return replaced, errors.Join(problems...)
}

// HasSealed reports whether a configuration has a sealed secret.
func HasSealed(cfg map[string]string) bool {
	for key, value := range cfg {
		if sealedReference.MatchString(key) || sealedReference.MatchString(value) {
			return true
		}
	}
	return false
}

// SealingKeyIDs returns the sorted ids of the keys with which the secrets of a configuration are sealed.
func SealingKeyIDs(cfg map[string]string) (ids []string) {
	for key, value := range cfg {
		for _, groups := range sealedReference.FindAllStringSubmatch(key+" "+value, -1) {
			ids = append(ids, groups[1])
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// KeyIDs returns the ids of the keys. The first is that of the key which seals.
func (k *Keyring) KeyIDs() (ids []string) {
	if k != nil {
		for _, key := range k.keys {
			ids = append(ids, key.id)
		}
	}
	return ids
}

// HasKey reports whether the keyring has the key with an id.
func (k *Keyring) HasKey(id string) bool {
	return k != nil && slices.ContainsFunc(k.keys, func(key sealingKey) bool { return key.id == id })
}

// HasLiteralSecrets reports whether Seal would change a configuration.
func HasLiteralSecrets(cfg map[string]string, keys *connectapi.ConfigDef) bool {
	for key, value := range cfg {
		hasLiteralSalt := strings.Contains(key, saltMarker) && !sealedReference.MatchString(key)
		if hasLiteralSalt || new(Providers).replaceSecrets(key, value, keys, func(string) string { return "" }) != value {
			return true
		}
	}
	return false
}
