package broker

import (
	"maps"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// openWith opens a broker with listeners and settings, and closes it again.
func openWith(t *testing.T, listeners string, settings map[string]string) error {
	t.Helper()
	parsed, err := ParseListeners(listeners)
	if err != nil {
		t.Fatal(err)
	}

	all := maps.Clone(testSettings)
	maps.Copy(all, settings)
	b, err := Open(Config{DataDir: t.TempDir(), Listeners: parsed, Settings: all}, discardLogs(), nil)
	if err != nil {
		return err
	}
	stopBroker(t, b)
	return nil
}

func TestListenersHaveTheProtocolThatTheyPromise(t *testing.T) {
	for _, c := range []struct{ listeners, mapping, want string }{
		{"127.0.0.1:0", "", ""},
		{"PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "", ""},
		{"OUTSIDE://127.0.0.1:0", "OUTSIDE:PLAINTEXT,SSL:SSL", ""},
		{"ssl://127.0.0.1:0", "", "ssl.keystore.location"},
		{"OUTSIDE://127.0.0.1:0", "INSIDE:PLAINTEXT, outside:SASL_SSL", "ssl.keystore.location"},
		{"PLAINTEXT://127.0.0.1:0", "PLAINTEXT:SSL", "ssl.keystore.location"},
		{"EXTERNAL_TLS://127.0.0.1:0", "", "does not name it"},
		{"OUTSIDE://127.0.0.1:0", "INSIDE:PLAINTEXT", "does not name it"},
		{"OUTSIDE://127.0.0.1:0", "PLAINTEXT", "NAME:PROTOCOL"},
	} {
		err := openWith(t, c.listeners, map[string]string{protocolMap: c.mapping})

		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: %v, want %q", c.listeners, c.mapping, err, c.want)
		}
	}
}

func TestSettingsThatWouldProtectNothingAreRefused(t *testing.T) {
	for _, name := range []string{
		"authorizer.class.name",
		"delegation.token.secret.key",
		"listener.name.external.ssl.truststore.location",
		"listener.name.plaintext.plain.sasl.jaas.config",
		"max.connections.per.ip.overrides",
		"principal.builder.class",
		"sasl.enabled.mechanisms",
		"sasl.kerberos.service.name",
		"ssl.client.auth",
		"ssl.keystore.location",
		"super.user",
	} {
		const value = "secret-value"
		err := openWith(t, "127.0.0.1:0", map[string]string{name: value})
		if err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), value) {
			t.Errorf("%s: %v, want an error that names the setting and not its value", name, err)
		}
	}

	for name, value := range map[string]string{
		"authorizer.class.name":                   "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"listener.name.plaintext.max.connections": "10",
		"no.such.setting":                         "1",
		"security.inter.broker.protocol":          "SASL_SSL",
		"ssl.client.auth":                         "none",
		"super.users":                             "",
	} {
		if err := openWith(t, "127.0.0.1:0", map[string]string{name: value}); err != nil {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
}

func TestSettingsForClientCertificatesNeedAListenerThatAsksForThem(t *testing.T) {
	authority := testenv.NewAuthority(t)
	for name, value := range map[string]string{
		"ssl.truststore.location":     authority.File,
		"ssl.principal.source":        "san-dns",
		"ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
	} {
		settings := map[string]string{"ssl.keystore.location": authority.Issue("broker").File, name: value}

		err := openWith(t, "SSL://127.0.0.1:0", settings)

		if err == nil || !strings.Contains(err.Error(), name+" would protect nothing") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
