package pipelinefile

import (
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestOnlyNewURLsGetTheTLSModeOfTheirClients(t *testing.T) {
	const pg, my, verify = "postgres://a:${env:P}@db/x?", "mariadb://a@db/x?", VerifyParameter + "=true"
	const weak, strong = pg + "sslmode=require&sslrootcert=/a", pg + "sslmode=verify-ca&sslrootcert=/a"
	fileOf := func(url string) api.Pipeline {
		return api.Pipeline{Source: api.PipelineSource{URL: url}, Targets: map[string]api.PipelineTarget{"t": {URL: url}}}
	}

	for _, c := range []struct {
		given, stored, want string
		warnings            int
	}{
		{weak, "", strong, 0},
		{weak, strong, strong, 0},
		{weak, pg + "sslmode=require", strong, 0},
		{weak, weak, weak, 2},
		{pg + "sslmode=require", "", pg + "sslmode=require", 0},
		{pg + "sslrootcert=system", "", pg + "sslrootcert=system&sslmode=verify-full", 0},
		{my + "useSSL=true", "", my + "useSSL=true&ssl-mode=verify_identity", 0},
		{my + "useSSL=true&sslMode=trust", "", my + "useSSL=true&sslMode=trust", 0},
		{my + "ssl-ca=/a", "", my + "ssl-ca=/a&ssl-mode=verify_ca", 0},
		{my + verify, "", my + "ssl-mode=verify_identity", 0},
		{my + "ssl-mode=required&" + verify, my + "ssl-mode=required", my + "ssl-mode=required", 2},
	} {
		toStore := WithImpliedTLS(fileOf(c.given), fileOf(c.stored))

		got, warnings := WithoutVerifyParameter(toStore), UnverifiedWarnings(toStore)
		if !Equal(got, fileOf(c.want)) || len(warnings) != c.warnings || !DifferOnlyInTLS(c.given, toStore.Source.URL) {
			t.Errorf("%s after %q gives %v and %v, want %s", c.given, c.stored, urlsOf(got), warnings, c.want)
		}
	}
}
