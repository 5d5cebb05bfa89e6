package rest

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

// A body is decoded, masked and audited before it is clear that the caller may make the call, a validation starts a
// plugin, and the size of an answer is only known when it is made. So calls have limits for each user, unless the user
// administers the cluster. Every call waits for one of the user's turns, and keeps it until its answer is charged to
// the budget of bodies. An answer that is not charged keeps the turn until it is sent.
const (
	maxUserBodySize      = 1 << 20 // as much as a topic takes by default
	userBodyBytesASecond = 256 << 10
	maxUserCalls         = 2 // at a time, of each kind in userLimit
	maxTurnWait          = 30 * time.Second

	maxOpenUserCalls   = 256 // that run or wait
	maxKeptConnections = 64  // that stay open between the calls of a user
)

// turnKey is the key under which a gin.Context has the function that ends its turn.
type turnKey struct{}

// userLimits has the state of those limits, by user. It is safe for concurrent use.
type userLimits struct {
	mu     sync.Mutex
	byUser map[string]*userLimit
}

type userLimit struct {
	bodyBytes      *rate.Limiter
	reads, changes *semaphore.Weighted // calls about connectors
	schemas        *semaphore.Weighted // searches, and calls that may parse a schema; one at a time
	events         *semaphore.Weighted // calls that publish, which mostly wait for the broker
	others         *semaphore.Weighted
	fromWorkers    *semaphore.Weighted // others that a worker has passed on, so that workers don't wait for each other

	calls, connections *semaphore.Weighted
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
		bodyBytes:   rate.NewLimiter(userBodyBytesASecond, 4*maxUserBodySize),
		reads:       semaphore.NewWeighted(maxUserCalls),
		events:      semaphore.NewWeighted(maxKeptConnections),
		others:      semaphore.NewWeighted(maxUserCalls),
		fromWorkers: semaphore.NewWeighted(maxUserCalls),
		schemas:     semaphore.NewWeighted(1),
		changes:     semaphore.NewWeighted(maxUserCalls),
		calls:       semaphore.NewWeighted(maxOpenUserCalls),
		connections: semaphore.NewWeighted(maxKeptConnections),
	}
	return l.byUser[user]
}

// isLimited reports whether the limits for each user apply to the caller.
func (g *guardedCall) isLimited() bool {
	return g.isLoggedIn && g.server.auth.needsLogin() && !g.session.IsAllowed(access.Alter, access.Cluster, access.ClusterName)
}

// countCall counts a call among those of its user, or refuses it. In both cases, end has to be called after the call.
func (g *guardedCall) countCall() (end func(), err error) {
	if !g.isLimited() {
		return func() {}, nil
	}

	limit := g.server.userLimits.of(g.session.User)
	isCounted := limit.calls.TryAcquire(1)
	isKept := isCounted && g.keepConnection(limit)
	if !isKept {
		g.c.Header("Connection", "close")
	}
	if !isCounted {
		g.server.refusals.count(tooManyUserCalls)
		g.c.Header("Retry-After", "5")
		err = api.Errorf(http.StatusServiceUnavailable,
			"%s has %d requests that run or wait; make fewer at a time", g.session.Principal(), maxOpenUserCalls)
	}

	return func() {
		if isCounted {
			limit.calls.Release(1)
		}
		if !isKept {
			stopReading(g.c.Request)
		}
	}, err
}

// keepConnection reports whether the connection may stay open after the call. The gate no longer counts it as one that
// has not logged in, but its next call holds memory before it is known whose that is.
func (g *guardedCall) keepConnection(limit *userLimit) bool {
	conn := connectionOf(connOf(g.c.Request))
	if conn == nil {
		return true
	}

	if !conn.isKept && limit.connections.TryAcquire(1) {
		conn.isKept = true
		context.AfterFunc(conn.open, func() { limit.connections.Release(1) })
	}
	return conn.isKept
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

	turns := g.turnsIn(limit)
	if !turns.TryAcquire(1) {
		g.server.refusals.count(tooManyUserCalls)
		ctx, cancel := context.WithTimeout(g.c.Request.Context(), maxTurnWait)
		defer cancel()
		if turns.Acquire(ctx, 1) != nil {
			g.c.Header("Retry-After", "5")
			return nil, api.Errorf(http.StatusServiceUnavailable,
				"The request has waited in vain for other requests of %s; make fewer at a time", g.session.Principal())
		}
	}

	end = sync.OnceFunc(func() {
		if !g.right.hasEvents {
			limit.bodyBytes.ReserveN(time.Now(), max(len(g.body)-paid, 0))
		}
		turns.Release(1)
	})
	g.c.Set(turnKey{}, end)
	return end, nil
}

// turnsIn returns the turns of which the call needs one. There are several kinds, so that slow calls don't hold up
// quick ones.
func (g *guardedCall) turnsIn(limit *userLimit) *semaphore.Weighted {
	switch method, isAboutConnectors := g.c.Request.Method, strings.Contains(g.c.FullPath(), "/connector"); {
	case g.right.hasEvents:
		return limit.events
	case isAboutConnectors && method == http.MethodGet:
		return limit.reads
	case isAboutConnectors:
		return limit.changes
	case method == http.MethodPost || g.c.Query("format") != "":
		return limit.schemas
	case g.claim != nil:
		return limit.fromWorkers
	}
	return limit.others
}

// endTurn releases the turn of a call, if it has one. What the call still holds must be charged before.
func endTurn(c *gin.Context) {
	if end, hasTurn := c.Get(turnKey{}); hasTurn {
		end.(func())()
	}
}

// payForBody limits the size of the body, and waits until the user may send it. It returns the size that it has counted,
// which is a guess if the request does not tell.
func (g *guardedCall) payForBody(bytes *rate.Limiter) (int, error) {
	r := g.c.Request
	if r.Method == http.MethodGet || r.ContentLength == 0 || g.right.hasEvents {
		return 0, nil
	}
	r.Body = http.MaxBytesReader(g.c.Writer, r.Body, maxUserBodySize)

	size := int(min(r.ContentLength, maxUserBodySize))
	if size < 0 {
		size = smallBodySize
	}
	if bytes.Tokens() < float64(size) {
		g.server.refusals.count(tooManyUserBytes)
	}
	return size, bytes.WaitN(r.Context(), size)
}
