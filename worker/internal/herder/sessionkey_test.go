package herder

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestTheSessionKeyIsCheckedAgainAfterAFailure has a broker that refuses the leader's transactional id.
func TestTheSessionKeyIsCheckedAgainAfterAFailure(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, clients := kafkatest.NewCluster(t)
	h := startLeader(ctx, t, clients)
	cluster.ControlKey(int16(kmsg.InitProducerID), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind().(*kmsg.InitProducerIDResponse)
		response.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		return response, nil, true
	})

	h.fenceAndRenewKey()

	testenv.Eventually(t, time.Minute, "another attempt is planned", func() bool {
		isPlanned := make(chan bool, 1)
		h.loop.post(func() { isPlanned <- h.keyRenewal != nil })
		return <-isPlanned
	})
}
