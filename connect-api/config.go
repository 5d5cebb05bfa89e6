package connectapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// ConfigType is the type of a configuration value. The types are those of Kafka's ConfigDef.
type ConfigType uint8

// The order of the types is part of the plugin protocol. Each comment is the Go type of parsed values.
const (
	StringConfig   ConfigType = iota // string
	BooleanConfig                    // bool
	IntConfig                        // int32
	ShortConfig                      // int16
	LongConfig                       // int64
	DoubleConfig                     // float64
	ListConfig                       // []string
	ClassConfig                      // string
	PasswordConfig                   // Password
)

var configTypeNames = [...]string{"STRING", "BOOLEAN", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}

// String returns Kafka's name of the type, such as "LONG".
func (t ConfigType) String() string {
	if int(t) < len(configTypeNames) {
		return configTypeNames[t]
	}
	return "UNKNOWN"
}

// Importance is how important a configuration key is for users.
type Importance uint8

// The importances of Kafka's ConfigDef. Forms show important keys first.
const (
	High Importance = iota
	Medium
	Low
)

// String returns Kafka's name of the importance, such as "HIGH".
func (i Importance) String() string {
	return [...]string{"HIGH", "MEDIUM", "LOW"}[min(i, Low)]
}

// Width is how wide a form shows the field for a value.
type Width uint8

// The widths of Kafka's ConfigDef.
const (
	NoWidth Width = iota
	ShortWidth
	MediumWidth
	LongWidth
)

// String returns Kafka's name of the width, such as "SHORT".
func (w Width) String() string {
	return [...]string{"NONE", "SHORT", "MEDIUM", "LONG"}[min(w, LongWidth)]
}

// Password is a secret. It prints as [hidden], so that it can't get into logs and errors by accident. To use
// the secret, convert it to a string.
type Password string

// Hidden is printed in place of secrets.
const Hidden = "[hidden]"

// String returns [hidden].
func (Password) String() string {
	return Hidden
}

// GoString returns [hidden].
func (Password) GoString() string {
	return Hidden
}

// MarshalText returns [hidden].
func (Password) MarshalText() ([]byte, error) {
	return []byte(Hidden), nil
}

// Effect is what a change of a key's value alters. When a connector is reconfigured, the worker tells its user what that means
// for the records that were sent before.
type Effect string

// The effects are part of the plugin protocol. Most keys have none.
const (
	// AffectsConnection marks the keys that say where and how to connect. While the other system is away, a connector may be
	// reconfigured only if they stay as they are.
	AffectsConnection Effect = "connection"

	AffectsRows    Effect = "rows"    // which tables, rows or changes are sent
	AffectsColumns Effect = "columns" // which columns are left out, masked or cut
	AffectsValues  Effect = "values"  // the names, types and formats of fields
	AffectsKeys    Effect = "keys"    // the keys of records
	AffectsTopics  Effect = "topics"  // the topics of records

	AffectsCreation Effect = "creation" // how topics or tables are created; those that exist stay as they are
)

// ConfigKey defines a configuration key. Connectors usually don't make ConfigKeys: [ConfigOf] does, from the
// tags of a struct.
type ConfigKey struct {
	Name     string
	Type     ConfigType
	Required bool    // there is no default
	Default  *string // nil: the default is null, unless the key is required
	Doc      string

	OneOf      []string // the only allowed values; of a list, the allowed elements. Users may write them in any case
	Suggested  []string // values that a form offers; others are allowed, too
	Min, Max   *float64 // of a number
	Validators []func(value any) error

	Importance Importance
	Group      string // under which a form shows the key
	Order      int    // within the group; 0: after the keys that were defined before
	Width      Width
	Display    string // the name that a form shows; empty: Name
	Dependents []string
	Format     string // such as path, url, regex or duration
	Example    string

	// Internal marks a key that the Tasks function sets in the configurations of tasks, and not users.
	Internal bool

	// SelectsData marks a key that decides which data leaves the source, or that protects data. A configuration
	// is refused if it has an unknown key that looks like this one misspelled. For other keys that is only a
	// warning.
	SelectsData bool

	// Affects is what a change of the value alters; empty: nothing that users have to be told.
	Affects Effect

	// OldName is an earlier name of the key. Its value is used if a configuration does not have Name. A password
	// can't have one.
	OldName string

	// Recommend returns the values that a form offers, and Visible whether the form shows the key. Both get
	// the parsed values of all keys, and are optional.
	Recommend func(parsed map[string]any) []string
	Visible   func(parsed map[string]any) bool
}

// OtherKey describes keys that the connector does not have, but that occur in configurations people bring
// from similar connectors. With neither Refused nor Ignored, it describes keys that are read from [RawConfig].
type OtherKey struct {
	Pattern string // a regular expression that matches whole names, such as `column\.mask\.with\.\d+\.chars`
	Refused string // why a configuration with such a key is refused; empty: it is accepted
	Ignored string // why the key has no effect, or what to use in its place
	Affects Effect // see [ConfigKey]
}

// ConfigDef defines the keys of a configuration. When all keys are defined, it is safe for concurrent use.
type ConfigDef struct {
	keys   []ConfigKey
	index  map[string]int // of the keys, by name
	groups []string

	phrase func(key string) string // may be nil
}

// WithPhrases returns a definition whose validation calls a key by a phrase, in the place of "configuration KEY".
func (d *ConfigDef) WithPhrases(phrase func(key string) string) *ConfigDef {
	named := *d
	named.phrase = phrase
	return &named
}

// NewConfigDef returns a definition with the given keys.
func NewConfigDef(keys ...ConfigKey) (*ConfigDef, error) {
	d := &ConfigDef{}
	for _, k := range keys {
		if err := d.Define(k); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// Define adds a key. It returns an error if there already is a key with the name, or the default is not a
// valid value.
func (d *ConfigDef) Define(k ConfigKey) error {
	if k.Name == "" {
		return fmt.Errorf("defining a setting: it has no name")
	}
	if _, isDefined := d.index[k.Name]; isDefined {
		return fmt.Errorf("Configuration %s is defined twice.", k.Name) // Kafka's words
	}
	if k.OldName != "" && k.Type == PasswordConfig {
		return fmt.Errorf("setting %s is a password, which would not be hidden under its old name", k.Name)
	}
	if k.Required && k.Default != nil {
		return fmt.Errorf("defining %s: a required key has no default", k.Name)
	}
	if k.Default != nil {
		if _, err := k.Parse(*k.Default); err != nil {
			return fmt.Errorf("defining %s: its default: %w", k.Name, err)
		}
	}

	k.Display = cmp.Or(k.Display, k.Name)
	if k.Order == 0 {
		k.Order = d.nextOrder(k.Group)
	}
	if k.Group != "" && !slices.Contains(d.groups, k.Group) {
		d.groups = append(d.groups, k.Group)
	}
	if d.index == nil {
		d.index = map[string]int{}
	}
	d.index[k.Name] = len(d.keys)
	d.keys = append(d.keys, k)
	return nil
}

// nextOrder returns the order of a key that is added to the end of a group. As in Kafka it is -1 without a group.
func (d *ConfigDef) nextOrder(group string) int {
	if group == "" {
		return -1
	}
	order := 1
	for i := range d.keys {
		if d.keys[i].Group == group {
			order = max(order, d.keys[i].Order+1)
		}
	}
	return order
}

// Keys returns the keys in the order in which they were defined. Callers must not change them.
func (d *ConfigDef) Keys() []ConfigKey {
	return d.keys
}

// Groups returns the names of the groups, in the order of their first keys.
func (d *ConfigDef) Groups() []string {
	return d.groups
}

// Key returns the key with the name.
func (d *ConfigDef) Key(name string) (k *ConfigKey, ok bool) {
	i, ok := d.index[name]
	if !ok {
		return nil, false
	}
	return &d.keys[i], true
}

// Redact returns a copy of a configuration in which secrets are hidden: the values of type PASSWORD, and of
// keys that are not defined and have a name like that of a secret.
func (d *ConfigDef) Redact(values map[string]string) map[string]string {
	redacted := make(map[string]string, len(values))
	for name, value := range values {
		k, isDefined := d.Key(name)
		if isDefined && k.Type == PasswordConfig || !isDefined && isSecretName(name) {
			value = Hidden
		}
		redacted[name] = value
	}
	return redacted
}

var secretWords = []string{
	"password", "passwd", "passphrase", "secret", "token", "credential", "jaas", "private", "keystore.key",
	"user.info", "api.key", "apikey", "account.key", "authorization", "confluent.license",
}

func isSecretName(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(secretWords, func(word string) bool { return strings.Contains(name, word) })
}
