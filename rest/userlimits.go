package rest

import (
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/access"
)

// A body is decoded, masked and audited before it is clear that the caller may make the call, and a validation starts a
// plugin. So the calls with a body have limits for each user, unless the user administers the cluster. A call above the last two
// waits.
const (
	maxUserBodySize       = 1 << 20 // as much as a topic takes by default
	userBodyBytesASecond  = 256 << 10
	maxUserConnectorCalls = 2 // at a time
)

// userLimits has the state of those limits, by user. It is safe for concurrent use.
type userLimits struct {
	mu     sync.Mutex
	byUser map[string]*userLimit
}

type userLimit struct {
	bodyBytes      *rate.Limiter
	connectorCalls *semaphore.Weighted
}

func (l *userLimits) of(user string) *userLimit {
	const maxUsers = 10_000 // tokens can name any number

	l.mu.Lock()
	defer l.mu.Unlock()
	if limit := l.byUser[user]; limit != nil {
		return limit
	}

	if l.byUser == nil || len(l.byUser) >= maxUsers {
		l.byUser = map[string]*userLimit{}
	}
	l.byUser[user] = &userLimit{
		bodyBytes:      rate.NewLimiter(userBodyBytesASecond, 4*maxUserBodySize),
		connectorCalls: semaphore.NewWeighted(maxUserConnectorCalls),
	}
	return l.byUser[user]
}

// isLimited reports whether the limits for each user apply to the call.
func (g *guardedCall) isLimited() bool {
	r := g.c.Request
	hasBody := r.Method != http.MethodGet && r.ContentLength != 0
	return hasBody && g.isLoggedIn && g.server.needsLogin() && !g.session.IsAllowed(access.Alter, access.Cluster, access.ClusterName)
}

// awaitTurn waits until the caller's limits let the call go on. If it returns no error, release has to be called at its end.
func (g *guardedCall) awaitTurn() (release func(), err error) {
	if !g.isLimited() {
		return func() {}, nil
	}
	r, limit := g.c.Request, g.server.userLimits.of(g.session.User)

	r.Body = http.MaxBytesReader(g.c.Writer, r.Body, maxUserBodySize)
	size := int(min(r.ContentLength, maxUserBodySize))
	if size < 0 {
		size = smallBodySize // chargeRest adds what is missing
	}
	if limit.bodyBytes.Tokens() < float64(size) {
		g.server.countRefusal(tooManyUserBytes)
	}
	if err := limit.bodyBytes.WaitN(r.Context(), size); err != nil {
		return nil, err
	}
	chargeRest := func() { limit.bodyBytes.ReserveN(time.Now(), max(len(g.body)-size, 0)) }

	if !strings.Contains(g.c.FullPath(), "/connector") {
		return chargeRest, nil
	}
	if !limit.connectorCalls.TryAcquire(1) {
		g.server.countRefusal(tooManyUserCalls)
		if err := limit.connectorCalls.Acquire(r.Context(), 1); err != nil {
			return nil, err
		}
	}
	return func() {
		chargeRest()
		limit.connectorCalls.Release(1)
	}, nil
}
