package providers

import (
	"maps"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/settingname"
)

var pipelineNames = settingname.Names{
	"database.password": settingname.URLPart + "password",
	"database.hostname": settingname.URLPart + "host",
	"template":          settingname.Config,
}.String()

func TestTheAdviceForAMissingProviderMakesTheReferenceWork(t *testing.T) {
	t.Setenv("DB_PASSWORD", "canary")
	cfg := map[string]string{settingname.Key: pipelineNames, "database.password": "${env:DB_PASSWORD}"}

	_, err := newResolverWithUsers(t, nil).Resolve("c", cfg, nil)

	wantError(t, err, "the URL's password: the reference ${env:DB_PASSWORD} can't be resolved")
	if err == nil {
		return
	}
	_, advice, _ := strings.Cut(err.Error(), "with the settings ")
	settings := map[string]string{}
	for setting := range strings.FieldsSeq(advice) {
		key, value, _ := strings.Cut(setting, "=")
		settings[key] = value
	}
	advised, err := New(settings)
	if err != nil {
		t.Fatal(err)
	}
	resolved, err := newResolverWithUsers(t, advised).Resolve("c", cfg, nil)
	if err != nil || resolved.Values["database.password"] != "canary" {
		t.Errorf("the settings %v do not resolve the reference: %v", settings, err)
	}
}

func TestTextThatOnlyLooksLikeAReferenceNeedsNoProvider(t *testing.T) {
	for _, c := range []struct {
		names, key, value string
		isReference       bool
	}{
		{pipelineNames, "database.hostname", "db-${env:REGION}", true},
		{pipelineNames, "database.password", "${secrets:shop}", true},
		{pipelineNames, "database.password", "x${a:b}y", false},
		{pipelineNames, "template", "${file:name}", false},
		{"", "database.password", "${env:DB_PASSWORD}", false},
	} {
		cfg := map[string]string{settingname.Key: c.names, c.key: c.value}

		resolved, err := newResolverWithUsers(t, nil).Resolve("c", cfg, nil)

		if (err != nil) != c.isReference || !maps.Equal(resolved.Values, cfg) {
			t.Errorf("%+v: got %v, %v", c, resolved.Values, err)
		}
	}
}
