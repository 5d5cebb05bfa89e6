package providers

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maskCases have a key, its value, and what is shown of that. "" is the value itself.
var maskCases = []struct{ key, value, shown string }{
	{"pin", "canary", "[hidden]"}, // of type PASSWORD
	{"unknown.Api-Key", "canary", "[hidden]"},
	{"s3.access.key", "canary", "[hidden]"},
	{"value.converter.basic.auth.user.info", "u:canary", "[hidden]"},
	{"producer.override.sasl.jaas.config", `M required username="u" password="canary";`, "[hidden]"},
	{"transforms.t.token", "canary", "[hidden]"},
	{"a.url", "https://u:can/ary@host/", "[hidden]"},
	{"b.url", "https://canary@host/", "[hidden]"},
	{"c.url", "jdbc:mysql://host/db?user=u&password=canary", "[hidden]"},
	{"d.url", "jdbc:postgresql://host/db?password=,canary&user=u", "[hidden]"},
	{"e.url", "jdbc:postgresql://host/db?user=u&sslpassword=;canary", "[hidden]"},
	{"f.url", "jdbc:oracle:thin:scott/canary@//host:1521/orcl", "[hidden]"},
	{"g.url", `jdbc:oracle:oci:scott/"@canary"@orcl`, "[hidden]"},
	{"h.url", "jdbc:oracle:thin:@//host:1521/orcl", ""},
	{"i.url", "jdbc:oracle:thin:scott/${env:A}@orcl", ""},
	{"k.url", "jdbc:sqlserver://host;user=u;password=&canary", "[hidden]"},
	{"l.url", "jdbc:sqlserver://host;trustStorePassword=,canary;user=u", "[hidden]"},
	{"j.options", `user=u password=" canary"`, "[hidden]"},
	{"d.url", "https://${env:USER}:canary@host/", "[hidden]${env:USER}[hidden]"},
	{"a.password", "canary${env:A}", "[hidden]${env:A}"},

	{"b.password", "${file:/a/b:c}", ""},
	{"c.password", "", ""},
	{"database.pasword", "canary", "[hidden]"},
	{"database.pass", "canary", "[hidden]"},
	{"e.url", "https://u:${file:/a/b:c}@host/", ""},
	{"f.url", "https://host:8081/a?b=c", ""},
	{"consumer.override.sasl.jaas.config", `M required username="u" password="${env:A}";`, ""},
	{"transforms.maskPassword.fields", "password", ""},
	{"transforms.m.replacement", "[hidden]", ""},
	{"value.converter.basic.auth.credentials.source", "USER_INFO", ""},
}

// configWithSecrets returns a configuration with all cases and two salts, what is shown of it, and the keys of its plugin.
func configWithSecrets(t *testing.T) (cfg, shown map[string]string, keys *connectapi.ConfigDef) {
	t.Helper()
	keys, err := connectapi.NewConfigDef(connectapi.ConfigKey{Name: "pin", Type: connectapi.PasswordConfig})
	if err != nil {
		t.Fatal(err)
	}

	const hash = "column.mask.hash.SHA-256.with.salt."
	cfg = map[string]string{hash + "canary2": "db.t.a", hash + "canary1": "db.t.b"}
	shown = map[string]string{hash + "[hidden]": "db.t.a", hash + "[hidden]2": "db.t.b"}
	for _, c := range maskCases {
		cfg[c.key], shown[c.key] = c.value, c.value
		if c.shown != "" {
			shown[c.key] = c.shown
		}
	}
	return cfg, shown, keys
}

func TestMasksHideSecretsAndKeepThem(t *testing.T) {
	cfg, shown, keys := configWithSecrets(t)

	for name, stored := range map[string]map[string]string{"plain": cfg, "sealed": newKeyring(t).Seal("c", cfg, keys)} {
		if d := cmp.Diff(shown, Mask(stored, keys)); d != "" {
			t.Errorf("%s: %s", name, d)
		}
		if kept, hasKept, err := Unmask(shown, stored, keys); err != nil || !hasKept || !maps.Equal(kept, stored) {
			t.Errorf("%s: %v, %v, %s", name, hasKept, err, cmp.Diff(stored, kept))
		}
	}
}

func TestAMaskWithoutAStoredSecretIsRefused(t *testing.T) {
	cfg, _, keys := configWithSecrets(t)
	stored := newKeyring(t).Seal("c", cfg, keys)

	for key, value := range map[string]string{
		"other.password": "[hidden]",
		"a.url":          "https://u:[hidden]@evil/",
		"pin":            stored["pin"],
		"column.mask.hash.MD5.with.salt.[hidden]": "db.t.a",
	} {
		if _, _, err := Unmask(map[string]string{key: value}, stored, keys); err == nil {
			t.Errorf("%s=%s was accepted", key, value)
		}
	}
}

func TestASecretThatAPluginHasMovedIsMasked(t *testing.T) {
	connector := map[string]string{"user": "canary", "password": "canary"}
	task := map[string]string{"user": "canary", "dsn": "u/canary/host"}

	want := map[string]string{"user": "canary", "dsn": "u/[hidden]/host"}
	if d := cmp.Diff(want, MaskTask(task, connector, nil)); d != "" {
		t.Error(d)
	}
}

func TestASecretThatIsPartOfTheMaskDoesNotMultiplyAText(t *testing.T) {
	secrets := LiteralSecrets(map[string]string{"x.password": strings.Repeat("hidden\n", 30)}, nil)

	if got := secrets.Hide("it is hidden"); got != "it is [hidden]" {
		t.Errorf("got %.200q", got)
	}
}

// With quadratic time, each of these takes minutes.
func TestMaskingTakesLinearTime(t *testing.T) {
	start := time.Now()
	for _, piece := range []string{"://:pwd=x;", `pwd="x;token='`, "${a:${b", "authorization=a"} {
		value := strings.Repeat(piece, 100_000/len(piece))
		Mask(map[string]string{"x": value}, nil)
		EmbeddedSecrets(value)
	}

	if took := time.Since(start); took > 45*time.Second {
		t.Errorf("it took %v", took)
	}
}

func TestHidingDoesNotMultiplyAText(t *testing.T) {
	resolved, text := &Resolved{}, strings.Repeat("secret", 10_000)
	resolved.noteValue("key", "${file:"+strings.Repeat("/a", 400)+":key}", "secret")
	var filter LogFilter
	filter.Add(resolved, nil)

	for _, hidden := range []string{resolved.Hide(text), filter.Hide(text)} {
		if len(hidden) > 2*len(text) || strings.Contains(hidden, "secret") {
			t.Errorf("got %d bytes: %.50s", len(hidden), hidden)
		}
	}
}

// With quadratic time each of these would take many minutes.
func TestUnclosedPasswordsTakeLinearTime(t *testing.T) {
	for _, text := range []string{"jdbc:oracle:a:/?password=x ", "password={ ?password=x ", "; ;password=&"} {
		if masked := Mask(map[string]string{"x": strings.Repeat(text, 10_000)}, nil); masked["x"] != "[hidden]" {
			t.Errorf("%s is shown", text)
		}
	}
}

func TestValuesWithoutSecretsAreNotSearchedWithPatterns(t *testing.T) {
	for _, value := range []string{strings.Repeat("x", 1_000_000), `{"name":"key","doc":"the password, see http://a/b"}`} {
		if mayEmbedSecret(value) {
			t.Errorf("%.60s would be searched", value)
		}
	}
}

func TestNoValueThatAPatternMatchesIsSkipped(t *testing.T) {
	patterns := []*regexp.Regexp{
		userInfo, secretParameter, queryPassword, listedPassword, quotedPassword, bracedPassword, oraclePassword, embeddedSecret,
	}
	starts := []string{
		"a://u", "a://u@", "JDBC:oracle:thin:u/", "?a.Password", ";xPWD", "passwd", "secret", "TOKEN", "sig", "signature",
		"api_key", "privateKey", "Authorization",
	}
	for _, start := range starts {
		for _, separator := range []string{"", "=", ":", " \t\r\n\f= ", `":`, `" : `, `"=`} {
			for _, end := range []string{"x", "x@h", `"x"`, "{x}"} {
				value := start + separator + end
				isMatched := slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(value) })
				if isMatched && !mayEmbedSecret(value) {
					t.Errorf("the secret in %q is not found", value)
				}
			}
		}
	}
}

func TestALongValueIsSearchedOnce(t *testing.T) {
	value := strings.Repeat("x", minRememberedBytes) + strings.Repeat(" password='abc' token=def", 100)
	want := embeddedSecret.FindAllStringSubmatch(value, -1)

	for range 2 {
		if got := findSubmatches(embeddedSecret, value); !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if first, second := findBounds(embeddedSecret, value), findBounds(embeddedSecret, value); &first[0] != &second[0] {
		t.Error("it was searched again")
	}
}
