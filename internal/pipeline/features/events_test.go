package features

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

func TestKeysWithoutEffectOnEventsAreRefused(t *testing.T) {
	for target, want := range map[string]string{
		`{url: "kafka://", mode: history}`:                   "mode: history can't be used",
		`{url: "kafka://", topic: all}`:                      "must contain {table}",
		`{url: "kafka://", topic: "__{table}"}`:              "internal topics",
		`{url: "kafka://", secret: x}`:                       "only for a webhook",
		`{url: "sqlite:///a", initial_load: false}`:          "only for Kafka",
		`{url: "webhook+http://a", format: row}`:             "needs the envelope",
		`{connector: {a: b}}`:                                "needs connector.class",
		`{url: "kafka://", connector: {connector.class: a}}`: "both a url and a connector",
	} {
		p, err := pipelinefile.Parse([]byte(`{name: p, source: {url: "mysql://a/b"}, targets: {t: ` + target + "}}"))
		if err == nil {
			err = CheckFile(p)
		}

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q", target, err, want)
		}
	}
}

func TestTwoTargetsCannotShareTheirTopics(t *testing.T) {
	const start = `{name: shop, source: {url: "mysql://u@db/shop"}, targets: {a: {url: "kafka://", tables: [t]}, b: `
	for second, isRefused := range map[string]bool{
		`{url: "kafka://", encoding: avro}`:     true,
		`{url: "kafka://", tables: [t, u]}`:     true,
		`{url: "kafka://", tables: [u]}`:        false,
		`{url: "kafka://", topic: "b.{table}"}`: false,
		`{url: "kafka://other"}`:                false,
	} {
		p, err := pipelinefile.Parse([]byte(start + second + "}}"))
		if err == nil {
			err = CheckFile(p)
		}
		if (err != nil) != isRefused {
			t.Errorf("with %s, the error is %v", second, err)
		}
	}
}
