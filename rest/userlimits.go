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
// plugin. So calls have limits for each user, unless the user administers the cluster. A call above the last two waits.
const (
	maxUserBodySize       = 1 << 20 // as much as a topic takes by default
	userBodyBytesASecond  = 256 << 10
	maxUserConnectorCalls = 2 // at a time that read, and as many others
)

// userLimits has the state of those limits, by user. It is safe for concurrent use.
type userLimits struct {
	mu     sync.Mutex
	byUser map[string]*userLimit
}

type userLimit struct {
	bodyBytes      *rate.Limiter
	reads, changes *semaphore.Weighted // calls about connectors
	schemas        *semaphore.Weighted // calls that send a schema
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
		bodyBytes: rate.NewLimiter(userBodyBytesASecond, 4*maxUserBodySize),
		reads:     semaphore.NewWeighted(maxUserConnectorCalls),
		schemas:   semaphore.NewWeighted(1),
		changes:   semaphore.NewWeighted(maxUserConnectorCalls),
	}
	return l.byUser[user]
}

// isLimited reports whether the limits for each user apply to the caller.
func (g *guardedCall) isLimited() bool {
	return g.isLoggedIn && g.server.needsLogin() && !g.session.IsAllowed(access.Alter, access.Cluster, access.ClusterName)
}

// awaitTurn waits until the caller's limits let the call go on. If it returns no error, end has to be called after the call.
func (g *guardedCall) awaitTurn() (end func(), err error) {
	if !g.isLimited() {
		return func() {}, nil
	}

	limit := g.server.userLimits.of(g.session.User)
	paid, err := g.payForBody(limit.bodyBytes)
	if err != nil {
		return nil, err
	}
	payRest := func() { limit.bodyBytes.ReserveN(time.Now(), max(len(g.body)-paid, 0)) }

	var calls *semaphore.Weighted
	switch method, isAboutConnectors := g.c.Request.Method, strings.Contains(g.c.FullPath(), "/connector"); {
	case isAboutConnectors && method == http.MethodGet:
		calls = limit.reads
	case isAboutConnectors:
		calls = limit.changes
	case method == http.MethodPost:
		calls = limit.schemas
	default:
		return payRest, nil
	}
	if !calls.TryAcquire(1) {
		g.server.countRefusal(tooManyUserCalls)
		if err := calls.Acquire(g.c.Request.Context(), 1); err != nil {
			return nil, err
		}
	}
	return func() {
		payRest()
		calls.Release(1)
	}, nil
}

// payForBody limits the size of the body, and waits until the user may send it. It returns the size that it has counted,
// which is a guess if the request does not tell.
func (g *guardedCall) payForBody(bytes *rate.Limiter) (int, error) {
	r := g.c.Request
	if r.Method == http.MethodGet || r.ContentLength == 0 {
		return 0, nil
	}
	r.Body = http.MaxBytesReader(g.c.Writer, r.Body, maxUserBodySize)

	size := int(min(r.ContentLength, maxUserBodySize))
	if size < 0 {
		size = smallBodySize
	}
	if bytes.Tokens() < float64(size) {
		g.server.countRefusal(tooManyUserBytes)
	}
	return size, bytes.WaitN(r.Context(), size)
}
