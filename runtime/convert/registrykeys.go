package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas/client"
)

// registryKeys returns the keys of all converters whose schemas are in a registry.
func registryKeys() []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{
		{
			Name:       "schema.registry.url",
			Importance: connectapi.High,
			Doc: "URLs of an external schema registry, separated by commas. Without it the registry is used that is part of " +
				"every worker.",
		},
		{
			Name: "basic.auth.credentials.source",
			Doc: "Where the name and the password for the external registry are: URL (in schema.registry.url) or USER_INFO " +
				"(in basic.auth.user.info).",
			OneOf:   []string{"URL", "USER_INFO"},
			Default: new("URL"),
		},
		{
			Name: "basic.auth.user.info",
			Type: connectapi.PasswordConfig,
			Doc:  "Name and password for the external registry, as name:password.",
		},
		{
			Name: "schema.registry.basic.auth.user.info",
			Type: connectapi.PasswordConfig,
			Doc:  "An older name of basic.auth.user.info.",
		},
		{
			Name: "bearer.auth.token",
			Type: connectapi.PasswordConfig,
			Doc:  "Token for an external registry that wants one.",
		},
		{
			Name: "schema.registry.ssl.truststore.location",
			Doc:  "JKS, PKCS12 or PEM file with the certificates of authorities that are trusted for the external registry.",
		},
		{
			Name: "schema.registry.ssl.keystore.location",
			Doc: "JKS, PKCS12 or PEM file with the certificate and the key with which the worker proves to the external " +
				"registry who it is.",
		},
		{
			Name: "schema.registry.ssl.truststore.password",
			Type: connectapi.PasswordConfig,
			Doc:  "Password of the trust store.",
		},
		{
			Name: "schema.registry.ssl.keystore.password",
			Type: connectapi.PasswordConfig,
			Doc:  "Password of the key store.",
		},
		{
			Name: "schema.registry.ssl.key.password",
			Type: connectapi.PasswordConfig,
			Doc:  "Password of the private key, if it is not that of the key store.",
		},
		{
			Name:       "auto.register.schemas",
			Type:       connectapi.BooleanConfig,
			Default:    new("true"),
			Importance: connectapi.Medium,
			Doc:        "Whether a new schema is registered. Otherwise it must be in the registry already.",
		},
		{
			Name:    "auto.register.incompatible.schemas",
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Doc: "Whether a schema is also registered if it is not compatible with earlier ones, as after a change of a table. A " +
				"compatibility level that was set for the subject itself is always kept to.",
		},
		{
			Name:       "use.latest.version",
			Type:       connectapi.BooleanConfig,
			Default:    new("false"),
			Importance: connectapi.Medium,
			Doc: "Whether values are written with the latest schema of the subject, and not with their own. It needs " +
				"auto.register.schemas=false.",
		},
		{
			Name:    "normalize.schemas",
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Doc:     "Whether differences in the order of a schema's text are ignored when it is registered or looked up.",
		},
	}
	for _, kind := range []Kind{Key, Value} {
		keys = append(keys,
			connectapi.ConfigKey{
				Name:       string(kind) + ".subject.name.strategy",
				Default:    new("io.confluent.kafka.serializers.subject.TopicNameStrategy"),
				Importance: connectapi.Medium,
				Doc: "How the subject of a schema is named: TopicNameStrategy (after the topic), RecordNameStrategy (after the " +
					"schema) or TopicRecordNameStrategy (after both).",
			},
			connectapi.ConfigKey{
				Name:    string(kind) + ".schema.id.serializer",
				Default: new("io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer"),
				Doc: "Where the id of a schema is written: PrefixSchemaIdSerializer (before the data) or " +
					"HeaderSchemaIdSerializer (in a header of the record). Both are read.",
			})
	}

	for i := range keys {
		key := &keys[i]
		if key.Default == nil {
			key.Default = new("")
		}
		key.Group = "Schema Registry"
		key.Display = key.Name
	}
	return keys
}

func newRegistryClient(urls string, cfg map[string]any, hosts *httpclient.Allowlist) (*client.Client, error) {
	text := func(key string) string {
		if password, ok := cfg[key].(connectapi.Password); ok {
			return string(password)
		}
		value, _ := cfg[key].(string)
		return value
	}

	config := client.Config{URLs: strings.Split(urls, ","), Token: text("bearer.auth.token"), Allowlist: hosts}
	userInfo := cmp.Or(text("basic.auth.user.info"), text("schema.registry.basic.auth.user.info"))
	if text("basic.auth.credentials.source") == "USER_INFO" {
		var ok bool
		if config.User, config.Password, ok = strings.Cut(userInfo, ":"); !ok {
			return nil, connectapi.ConfigError("basic.auth.user.info", errors.New("it must have the form name:password"))
		}
	}

	var err error
	config.TLS, err = kafka.TLSConfig(map[string]string{
		"ssl.truststore.location": text("schema.registry.ssl.truststore.location"),
		"ssl.keystore.location":   text("schema.registry.ssl.keystore.location"),
		"ssl.truststore.password": text("schema.registry.ssl.truststore.password"),
		"ssl.keystore.password":   text("schema.registry.ssl.keystore.password"),
		"ssl.key.password":        text("schema.registry.ssl.key.password"),
	})
	if err != nil {
		return nil, fmt.Errorf("schema.registry.%w", err)
	}
	return client.New(config)
}

// CheckRegistry calls the external registry that a converter's keys name, if any, and returns why it can't be used.
func CheckRegistry(ctx context.Context, class string, cfg map[string]string) error {
	return CheckAllowedRegistry(ctx, class, cfg, nil)
}

// CheckAllowedRegistry is like CheckRegistry, but calls only the hosts of a list. A nil list allows all.
func CheckAllowedRegistry(ctx context.Context, class string, cfg map[string]string, hosts *httpclient.Allowlist) error {
	definition, err := Definition(class)
	if err != nil {
		return err
	}
	parsed, err := definition.Parse(cfg)
	urls, _ := parsed["schema.registry.url"].(string)
	if err != nil || urls == "" {
		return err
	}

	registry, err := newRegistryClient(urls, parsed, hosts)
	if err != nil {
		return err
	}
	return registry.Check(ctx)
}
