package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAPIsAreSortedAndCanBeDecoded(t *testing.T) {
	last := kmsg.Key(-1)
	for _, api := range apis {
		if api.key <= last {
			t.Errorf("%s is listed after key %d", api.key.Name(), last)
		}
		last = api.key

		req := kmsg.RequestForKey(int16(api.key))
		if req == nil || api.handle == nil || api.minVersion > api.maxVersion || api.maxVersion > req.MaxVersion() {
			t.Errorf("%s: versions %d to %d", api.key.Name(), api.minVersion, api.maxVersion)
		}
	}
}

// Clients use the new group protocol and telemetry as soon as one of their requests is advertised.
func TestRequestsOfUnfinishedFeaturesAreNotAdvertised(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.ConsumerGroupHeartbeat, kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry} {
		if findAPI(key) != nil {
			t.Errorf("%s is advertised", key.Name())
		}
	}
}
