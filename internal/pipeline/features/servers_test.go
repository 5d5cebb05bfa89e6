package features

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

func TestFileWithServersIsCheckedAndMasked(t *testing.T) {
	const file = `name: shop
sources:
  eu: {url: "mysql://cdc:secret@eu/shop"}
  us: {url: "mysql://cdc:secret@us/shop"}
targets: {copy: {url: "sqlite:///copy.db"}}`

	for _, c := range []struct{ old, new, want string }{
		{"", "", "<nil>"},
		{"@us", "@eu", "eu and us read the same database"},
		{"us:", "US:", "lower case"},
		{`us/shop"`, `us/shop", changes: poll`, "sources.us.changes: all servers"},
		{`us/shop"`, `us/shop", every: 1m`, "sources.us.every only applies to polling"},
		{"sources:", "source: {auth: aws-iam}\nsources:", "either source or sources"},
		{`.db"`, `.db", consistency: transactional`, "targets.copy.consistency: transactional can't be used with sources"},
		{"sqlite:///copy.db", "kafka://", "targets.copy can't be used with sources"},
	} {
		p, err := pipelinefile.Parse([]byte(strings.Replace(file, c.old, c.new, 1)))
		if err != nil {
			t.Fatal(err)
		}

		if got := fmt.Sprint(CheckFile(p)); !strings.Contains(got, c.want) {
			t.Errorf("with %q, the check gives %s, want %s", c.new, got, c.want)
		}
		if masked := fmt.Sprint(pipelinefile.Masked(p, nil)); strings.Contains(masked, "secret") || !strings.Contains(fmt.Sprint(p), "secret") {
			t.Errorf("%v is masked as %s", p, masked)
		}
	}
}
