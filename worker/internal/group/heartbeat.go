package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errLeaseExpired means that the coordinator has not answered for a session timeout.
var errLeaseExpired = errors.New("the group coordinator did not respond for a session timeout")

// sendHeartbeats sends heartbeats until ctx ends. It puts an error into generationEnded when an answer ends the
// present generation, and when the lease has expired.
func (m *Member) sendHeartbeats(ctx context.Context) {
	ticker := time.NewTicker(m.cfg.HeartbeatInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		heartbeat, ok := m.lease.nextHeartbeat()
		if !ok {
			continue
		}
		err := m.sendHeartbeat(ctx, heartbeat)
		if ctx.Err() != nil {
			return
		}

		if m.lease.heartbeatAnswered(heartbeat, err) {
			m.generationEnded.put(err)
		} else if m.lease.remaining() <= 0 {
			m.generationEnded.put(fmt.Errorf("%w: %w", errLeaseExpired, err))
		}
	}
}

func (m *Member) sendHeartbeat(ctx context.Context, h heartbeat) error {
	ctx, cancel := context.WithTimeout(ctx, max(m.cfg.HeartbeatInterval, m.cfg.SessionTimeout/3))
	defer cancel()

	request := kmsg.NewPtrHeartbeatRequest()
	request.Group = m.cfg.Group
	request.MemberID = h.memberID
	request.Generation = h.generation

	response, err := request.RequestWith(ctx, checkedClient{m})
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("heartbeat to group %s: %w", m.cfg.Group, err)
	}
	return nil
}

// checkedClient sends the requests that extend the lease, unless Config.CheckStateLease fails.
type checkedClient struct{ member *Member }

func (c checkedClient) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	if check := c.member.cfg.CheckStateLease; check != nil {
		if err := check(); err != nil {
			return nil, err
		}
	}
	return c.member.client.Request(ctx, request)
}

// latestError is a channel of one error. A new error replaces one that nobody has received yet.
type latestError chan error

func (l latestError) put(err error) {
	for {
		select {
		case l <- err:
			return
		default:
			l.clear()
		}
	}
}

func (l latestError) clear() {
	select {
	case <-l: //nolint:errcheck // it is out of date
	default:
	}
}
