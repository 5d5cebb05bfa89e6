package worker

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAWorkerIsClosedWhileItIsDeniedItsAccessTopic(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	cluster, _ := kafkatest.NewCluster(t)
	var isDenied atomic.Bool
	isDenied.Store(true)
	cluster.ControlKey(int16(kmsg.Metadata), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		asked := request.(*kmsg.MetadataRequest).Topics
		if !isDenied.Load() || len(asked) != 1 {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.MetadataResponse)
		response.Topics = []kmsg.MetadataResponseTopic{{Topic: asked[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return response, nil, true
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	w := &Worker{log: slog.New(slog.DiscardHandler)}
	w.opts = Options{Access: access.NewStore(access.Config{}), AccessTopic: &AccessTopic{CheckOpen: func() error { return nil }}}
	ctx, cancel := context.WithCancel(t.Context())
	stops := make(chan func())
	go func() {
		stop, _ := w.followAccess(ctx, kadm.NewClient(client))
		stops <- stop
	}()
	defer func() { cancel(); (<-stops)() }()
	isClosed := func() bool {
		_, health := w.Health(ctx)
		return !w.KnowsAccess() && strings.Contains(fmt.Sprint(health), "ACL Describe on the topic connect-access")
	}

	testenv.Eventually(t, time.Minute, "the starting worker is closed, and names the ACL", isClosed)
	isDenied.Store(false)
	testenv.Eventually(t, time.Minute, "a missing topic means that there are no users", w.KnowsAccess)
	isDenied.Store(true)
	testenv.Eventually(t, time.Minute, "the running worker is closed again", isClosed)
}
