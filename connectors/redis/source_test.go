package redis

import (
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"
)

func TestFieldThatIsNotUTF8FailsTheSourceByDefault(t *testing.T) {
	entries := []goredis.XMessage{{ID: "1-0", Values: map[string]any{"v": "é"}}, {ID: "2-0", Values: map[string]any{"v": "a\xff"}}}
	r := &streamReader{}

	if err := r.checkTexts(entries); err == nil || !strings.Contains(err.Error(), `"v" of entry 2-0`) {
		t.Errorf("got %v", err)
	}

	r.cfg.OnBadValue = "warn"
	if err := r.checkTexts(entries); err != nil {
		t.Error(err)
	}
}
