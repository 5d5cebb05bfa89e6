package compat

import (
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// patternedSettings are examples of the settings that connectors declare by regular expressions. The expressions
// themselves are in no baseline, so that they can be extended.
var patternedSettings = strings.Fields(`
	column.mask.hash.SHA-256.with.salt.abc column.mask.hash.v2.SHA-256.with.salt.abc column.mask.with.8.chars
	column.truncate.to.8.chars snapshot.select.statement.overrides.shop.orders
	custom.type custom.selector custom.selector.boolean custom.length.checker custom.treat.real.as.double custom.fallback.date
	database.useSSL database.requireSSL database.sslMode database.verifyServerCertificate driver.sslMode

	column.naming.strategy table.naming.strategy collection.naming.strategy
	connection.currentSchema connection.options connection.targetServerType connection.ApplicationName
	connection.connectTimeout connection.databaseName connection.sessionVariables
	connection.useSSL connection.requireSSL connection.ssl connection.sslmode connection.sslfactory connection.sslrootcert
	connection.sslcert connection.sslkey connection.sslpassword connection.encrypt connection.serverSslCert
	connection.trustStore connection.trustStorePassword connection.keyStore connection.keyStorePassword
	connection.trustServerCertificate connection.hostNameInCertificate connection.verifyServerCertificate
	connection.trustCertificateKeyStoreUrl connection.trustCertificateKeyStorePassword
	connection.clientCertificateKeyStoreUrl connection.clientCertificateKeyStorePassword

	iceberg.catalog.prefix iceberg.catalog.scope iceberg.catalog.audience iceberg.catalog.resource
	iceberg.catalog.oauth2-server-uri iceberg.catalog.header.X-Tenant iceberg.catalog.s3.path-style-access
	iceberg.catalog.rest.sigv4-enabled iceberg.catalog.rest.signing-region iceberg.catalog.rest.signing-name
	iceberg.table.shop.orders.commit-branch iceberg.table.shop.orders.route-regex iceberg.table.shop.orders.id-columns
	iceberg.table.shop.orders.partition-by iceberg.tables.auto-create-props.owner
	iceberg.tables.write-props.write.parquet.compression-codec iceberg.tables.write-props.write.target-file-size-bytes
	iceberg.tables.write-props.write.metadata.metrics.default iceberg.tables.write-props.write.metadata.metrics.column.id`)

// shippedPlugins returns the plugins of the tree, except for the Java host, which has no connector classes of its own.
func shippedPlugins() (plugins []string) {
	for _, p := range installation.Plugins {
		if p.Name != "java" {
			plugins = append(plugins, p.Name)
		}
	}
	return plugins
}

func TestClassesAndTheirSettingsAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	plugins := shippedPlugins()
	server := testenv.NewPenstock(t, plugins)
	server.Start(t)

	connectors := facts{}
	for _, plugin := range plugins {
		for _, description := range describePlugin(t, filepath.Join(server.PluginPath, "penstock-connector-"+plugin)) {
			addConnectorNames(t, connectors, server.Client(), description)
			addConnectorSettings(connectors, description)
		}
	}
	addCommonSettings(t, connectors, server.Client(), "source")
	addCommonSettings(t, connectors, server.Client(), "sink")

	expectKept(t, "connectors.txt", connectors)
	expectKept(t, "transforms-and-converters.txt", builtInClasses(t, server.Client()))
}

// describePlugin asks a plugin for its connectors as a worker does. That tells more than the REST API.
func describePlugin(t *testing.T, path string) []host.Description {
	process, err := host.Start(t.Context(), host.Options{Path: path, Log: slog.New(slog.DiscardHandler)})
	check(t, err)
	defer process.Kill()

	descriptions, err := process.Describe(t.Context())
	check(t, err)
	return descriptions.Connectors
}

// addConnectorNames adds the names by which a server finds a connector class.
func addConnectorNames(t *testing.T, current facts, client *api.Client, d host.Description) {
	current[d.Name] = "source"
	if d.Sink {
		current[d.Name] = "sink"
	}

	for _, alias := range d.Aliases {
		for _, name := range namesOfClass(t, client, alias) {
			current.add(d.Name + " alias " + name)
		}
	}
}

// namesOfClass returns the name of a Java class and its short forms, as far as the server accepts them.
func namesOfClass(t *testing.T, client *api.Client, class string) []string {
	simple := class[strings.LastIndex(class, ".")+1:]
	names := []string{class, simple, strings.TrimSuffix(simple, "Connector"), strings.TrimSuffix(simple, "Converter")}

	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		_, err := client.PluginConfig(t.Context(), name)
		return err != nil
	})
}

func addConnectorSettings(current facts, d host.Description) {
	for _, key := range d.Config.Keys() {
		for _, name := range []string{key.Name, key.OldName} {
			if name == "" {
				continue
			}
			current[d.Name+" setting "+name] = describeDefault(key.Default, key.Required)
			for _, value := range key.OneOf {
				current.add(d.Name + " setting " + name + " allows " + strconv.Quote(value))
			}
		}
	}

	for _, other := range d.OtherKeys {
		pattern := regexp.MustCompile("^(?:" + other.Pattern + ")$")
		for _, name := range patternedSettings {
			if other.Refused == "" && other.Ignored == "" && pattern.MatchString(name) {
				current.add(d.Name + " setting " + name)
			}
		}
	}

	for _, metric := range d.Metrics {
		current[d.Name+" metric "+metric.Name] = "gauge"
		if metric.Counter {
			current[d.Name+" metric "+metric.Name] = "counter"
		}
	}
}

// describeDefault returns no value for a required setting, since a later release may give it a default.
func describeDefault(value *string, isRequired bool) string {
	switch {
	case isRequired:
		return ""
	case value == nil:
		return "null"
	}
	return strconv.Quote(*value)
}

// addCommonSettings adds the settings that all sources or all sinks have. A validation lists them with those of its class.
func addCommonSettings(t *testing.T, current facts, client *api.Client, kind string) {
	class := "file-" + kind
	validation, err := client.Validate(t.Context(), api.Config{"connector.class": class, "name": "any", "topics": "any"})
	check(t, err)

	for _, setting := range validation.Configs {
		key := setting.Definition
		if key == nil {
			continue
		}
		if _, isOfClass := current[class+" setting "+key.Name]; !isOfClass {
			current["every "+kind+" setting "+key.Name] = describeDefault(key.DefaultValue, key.Required)
		}
	}
}

// builtInClasses returns the names and settings of transforms, predicates and converters.
func builtInClasses(t *testing.T, client *api.Client) facts {
	var classes []api.PluginInfo
	check(t, client.Get(t.Context(), "/connector-plugins?connectorsOnly=false", &classes))

	current := facts{}
	for _, class := range classes {
		if class.Type == "source" || class.Type == "sink" {
			continue
		}

		current.add(class.Class + " is " + class.Type)
		for _, name := range namesOfClass(t, client, class.Class) {
			if name != class.Class {
				current.add(class.Class + " alias " + name)
			}
		}

		keys, err := client.PluginConfig(t.Context(), class.Class)
		check(t, err)
		for _, key := range keys {
			current[class.Class+" setting "+key.Name] = describeDefault(key.DefaultValue, key.Required)
		}
	}
	return current
}
