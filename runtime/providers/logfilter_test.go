package providers

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestLogFilterRemovesPresentAndEarlierSecrets(t *testing.T) {
	earlier := &Resolved{Values: map[string]string{"password": `hunter"1`}}
	present := &Resolved{Values: map[string]string{"url": "http://me:hunter2@host", "private.key": "hunter3\nhunter4"}}
	present.noteValue("pin", "${env:PIN}", "hunter5")
	var filter LogFilter
	filter.Add(earlier, &connectapi.ConfigDef{})
	for range maxEarlierSecrets {
		filter.Add(present, &connectapi.ConfigDef{})
	}

	var out strings.Builder
	log := filter.Logger(slog.New(slog.NewJSONHandler(&out, nil))).With("a", "hunter2")
	log.Info("hunter4", "error", fmt.Errorf("%q", `hunter"1`), "nested", map[string]any{"b": "hunter5"}, "count", 3)

	if text := out.String(); strings.Contains(text, "hunter") || !strings.Contains(text, `${env:PIN}]","count":3`) {
		t.Errorf("got %s", text)
	}
}

func TestShortSecretsAreReplacedAsWords(t *testing.T) {
	config := LiteralSecrets(map[string]string{
		"password":    "cat",
		"b.password":  `a"1`,
		"url":         "https://me:7@host",
		"other.url":   "https://root@host",
		"private.key": "{\nlong enough\n}",
		"use.token":   "true",
	}, nil)
	var filter LogFilter
	filter.Add(config, nil)

	const text = `cat: "a\"1" at me:7@host, password=cat`
	const want = `[hidden]: "[hidden]" at me:[hidden]@host, password=[hidden]`
	const harmless = ` catalog 77 root { true`
	for _, got := range []string{filter.Hide(text + harmless), config.Hide(text + harmless)} {
		if got != want+harmless {
			t.Errorf("got %s", got)
		}
	}
}

func TestAPartOfASecretThatLooksLikeAReferenceIsHiddenAndSealed(t *testing.T) {
	configured, err := New(map[string]string{KeyPrefix: "own", KeyPrefix + ".own.class": "EnvVarConfigProvider"})
	if err != nil {
		t.Fatal(err)
	}
	keyring := newKeyring(t).With(configured)
	cfg := map[string]string{"password": "x${canary:b}y", "url": "https://u:x${canary:c}@host", "b.password": "x${own:PIN}"}
	var filter LogFilter
	filter.Add(LiteralSecrets(cfg, nil), nil)

	sealed := keyring.Seal("c", cfg, nil)
	opened, err := keyring.Unseal("c", sealed)

	logged := filter.Hide("x${canary:b}y and x${canary:c}")
	if all := fmt.Sprint(sealed, Mask(cfg, nil), Mask(sealed, nil), logged); strings.Contains(all, "canary") {
		t.Errorf("got %s", all)
	}
	if !strings.HasSuffix(sealed["b.password"], "${own:PIN}") {
		t.Errorf("the reference to a configured provider became %s", sealed["b.password"])
	}
	if err != nil || !maps.Equal(opened, cfg) {
		t.Errorf("the secrets were opened as %v, %v", opened, err)
	}
}
