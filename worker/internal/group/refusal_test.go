package group

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
)

// TestAFinalRefusalNamesTheKey: a member that the broker will always refuse ends with an error that says what
// to change. After a refusal that may pass, or that meets a worker which was a member before, it tries again.
func TestAFinalRefusalNamesTheKey(t *testing.T) {
	for _, test := range []struct {
		err       *kerr.Error
		wasMember bool
		want      string // in the error; empty: the member tries again
	}{
		{kerr.InvalidSessionTimeout, false, "session.timeout.ms=6000 of this worker: it must be from the broker's group.min.session.timeout.ms"},
		{kerr.InvalidGroupID, false, "group.id=workers"},
		{kerr.GroupAuthorizationFailed, false, "may not join group.id=workers"},
		{kerr.GroupAuthorizationFailed, true, ""},
		{kerr.InconsistentGroupProtocol, false, ""},
		{kerr.UnknownServerError, false, ""},
	} {
		cluster, clients := kafkatest.NewCluster(t) // of its own, since a stopped member's request may still arrive
		attempts := make(chan struct{}, 100)
		cluster.ControlKey(int16(kmsg.JoinGroup), func(request kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			response := request.ResponseKind().(*kmsg.JoinGroupResponse)
			response.ErrorCode = test.err.Code
			attempts <- struct{}{}
			return response, nil, true
		})

		member, err := New(Config{
			Group:             "workers",
			URL:               "http://w/",
			SessionTimeout:    6 * time.Second,
			HeartbeatInterval: time.Second,
			RebalanceTimeout:  10 * time.Second,
			View:              &fakeView{},
			BeforeJoin:        func(context.Context) int64 { return 0 },
			OnLost:            func(context.Context, error) {},
		}, clients, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		member.wasMember = test.wasMember

		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- member.Run(ctx) }()
		if test.want == "" {
			<-attempts
			<-attempts
			stop()
		}
		err = <-ended
		stop()

		switch {
		case test.want == "" && err != nil:
			t.Errorf("%v: %v, want another attempt", test.err, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%v: %v, want %q in it", test.err, err, test.want)
		}
	}
}
