package pipelinefile

import (
	"strings"
	"testing"
)

func TestAMistakeGetsOneMessageThatNamesItsCause(t *testing.T) {
	const file = `{name: shop, source: {url: "mysql://db/shop", changes: poll, every: 1m},
  targets: {new: {url: "postgres://db/shop", types: [{from: float, to: "numeric(10,2)"}]}}}`
	for _, c := range []struct{ right, wrong, want string }{
		{"poll", "Poll", "source.changes must be log or poll"},
		{`"numeric(10,2)"`, "numeric(10,2)", "a value with a comma needs quotes"},
	} {
		p, err := Parse([]byte(strings.Replace(file, c.right, c.wrong, 1)))
		if err == nil {
			err = Check(p)
		}

		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s gives %v, want only %q", c.wrong, err, c.want)
		}
	}
}
