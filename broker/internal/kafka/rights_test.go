package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEachRequestThatIsServedHasARowOfRights(t *testing.T) {
	advertised := map[kmsg.Key]bool{}
	for _, api := range apis {
		advertised[api.key] = true
	}

	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		_, hasRow := rightsOfRequests[key]
		if isServed := findAPI(key) != nil; hasRow != advertised[key] || isServed != hasRow {
			t.Errorf("%s: advertised %v, has a row %v, served %v", key.Name(), advertised[key], hasRow, isServed)
		}
	}
}
