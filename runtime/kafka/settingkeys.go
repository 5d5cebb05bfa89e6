package kafka

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/kafkaclient"
)

// credentialKeys are the settings by which a client proves who it is.
var credentialKeys = []string{
	JAASKey, TokenURLKey, kafkaclient.ClientIDKey, kafkaclient.ClientSecretKey,
	keystore.KeystoreKey, "ssl.keystore.password", keystore.PrivateKeyKey, keystore.ChainKey, keystore.KeyPasswordKey,
}

// Overrides returns the settings that a connector's configuration has for a kind of client: producer, consumer or
// admin. Their keys begin with producer.override. and so on, which the result leaves out.
func Overrides(connector map[string]string, client string) map[string]string {
	overrides := map[string]string{}
	for key, value := range connector {
		if name, ok := strings.CutPrefix(key, client+".override."); ok {
			overrides[name] = strings.TrimSpace(value)
		}
	}
	return overrides
}

// ClientKeys returns the settings that have an effect in a kind of client: producer, consumer or admin.
func ClientKeys(client string) []connectapi.ConfigKey {
	names := []string{"bootstrap.servers"}
	switch client {
	case "producer":
		names = slices.AppendSeq(names, maps.Keys(producerParsers))
	case "consumer":
		names = slices.AppendSeq(names, maps.Keys(consumerParsers))
		names = append(names, "group.id")
	default:
		names = slices.AppendSeq(names, maps.Keys(commonParsers))
	}

	var keys []connectapi.ConfigKey
	for _, name := range names {
		keys = append(keys, connectapi.ConfigKey{Name: name})
	}
	for _, name := range kafkaclient.SecurityKeys {
		keys = append(keys, connectapi.ConfigKey{Name: name, SelectsData: true})
	}
	return keys
}

// IsIgnored reports whether a key of a worker is meant for its Kafka clients, but has no effect.
func IsIgnored(key string) bool {
	switch prefix, setting, _ := strings.Cut(key, "."); prefix {
	case "producer", "consumer", "admin":
		return !slices.ContainsFunc(ClientKeys(prefix), func(k connectapi.ConfigKey) bool { return k.Name == setting })
	case "ssl", "sasl", "security":
		return !slices.Contains(kafkaclient.SecurityKeys, key)
	}
	return false
}

// maxGroupNameBytes is the length of the longest name of a consumer group that the bundled broker accepts.
const maxGroupNameBytes = 1024

// CheckSetting returns an error if a kind of client can't use the value of a setting.
func CheckSetting(client, key, value string) error {
	parsers := commonParsers
	switch client {
	case "producer":
		parsers = producerParsers
	case "consumer":
		parsers = consumerParsers
	}

	if parse, ok := parsers[key]; ok {
		_, err := parse(value)
		return err
	}

	switch SettingType(key) {
	case connectapi.LongConfig:
		if _, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err != nil {
			return errors.New("must be a whole number")
		}
	case connectapi.BooleanConfig:
		if _, err := strconv.ParseBool(strings.TrimSpace(value)); err != nil {
			return errors.New("must be true or false")
		}
	}

	if client == "consumer" && key == "group.id" && len(value) > maxGroupNameBytes {
		return fmt.Errorf("has %d bytes, and the name of a group may have %d: shorten it", len(value), maxGroupNameBytes)
	}

	protocols := []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	if key == "security.protocol" && !slices.Contains(protocols, strings.ToUpper(value)) {
		return errors.New("must be one of " + strings.Join(protocols, ", "))
	}
	return nil
}

// The names of Kafka's client settings tell their types.
var (
	secretSetting  = regexp.MustCompile(`password|secret|jaas|\.key$|certificate`)
	numberSetting  = regexp.MustCompile(`\.(ms|bytes|size|memory|records|seconds|per\.connection)$|^retries$`)
	booleanSetting = regexp.MustCompile(`^(enable|allow|check|exclude)\.|\.enable$`)
)

// SettingType returns the type of a setting of Kafka's clients, also of one that has no effect here.
func SettingType(key string) connectapi.ConfigType {
	switch {
	case secretSetting.MatchString(key):
		return connectapi.PasswordConfig
	case numberSetting.MatchString(key):
		return connectapi.LongConfig
	case booleanSetting.MatchString(key):
		return connectapi.BooleanConfig
	}
	return connectapi.StringConfig
}
