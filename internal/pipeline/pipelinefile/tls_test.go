package pipelinefile

import (
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestURLsGetTheTLSModeOfMariaDBsClients(t *testing.T) {
	const my, verify = "mariadb://a:${env:P}@db/x?", VerifyParameter + "=true"
	fileOf := func(url string) api.Pipeline {
		return api.Pipeline{Source: api.PipelineSource{URL: url}, Targets: map[string]api.PipelineTarget{"t": {URL: url}}}
	}

	for given, want := range map[string]string{
		my + "useSSL=true":                 my + "useSSL=true&ssl-mode=verify_identity",
		my + "useSSL=true&sslMode=trust":   my + "useSSL=true&sslMode=trust",
		my + verify:                        my + "ssl-mode=verify_identity",
		my + "ssl-mode=required&" + verify: my + "ssl-mode=verify_identity",
	} {
		toStore := WithImpliedTLS(fileOf(given))

		if got := WithoutVerifyParameter(toStore); !Equal(got, fileOf(want)) || !DifferOnlyInTLS(given, toStore.Source.URL) {
			t.Errorf("%s gives %s, want %s", given, got.Source.URL, want)
		}
	}
}
