package e2e

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestLakeRefusesKeysThatCannotWorkByName(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "lake")
	const role = "arn:aws:iam::123456789012:role/lake"

	for _, c := range []struct{ key, value, reason string }{
		{"file.name.template", "{{key}}", "no file is ever replaced: name files by {{topic}}"},
		{"s3.credentials.provider.sts.base.role.arn", role, "only one role is assumed"},
		{"aws.sts.role.policy", "{}", "only one role is assumed"},
	} {
		a := post(t, s, "out", config{"connector.class": "lake", "topics": "t", "location": t.TempDir(), c.key: c.value})

		if a.code != 400 || !strings.Contains(a.body, c.key) || !strings.Contains(a.body, c.reason) {
			t.Errorf("%s: %d %s", c.key, a.code, a.body)
		}
	}

	s.Create(t, "out", config{"connector.class": "lake", "topics": "t", "location": t.TempDir(), "aws.sts.role.arn": role})
}
