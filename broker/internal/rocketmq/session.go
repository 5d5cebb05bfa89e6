package rocketmq

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// maxSettingsBytes limits the encoded settings of all sessions together.
	maxSettingsBytes = 32 << 20

	// usualSettingsBytes is the size up to which settings are always taken, since the number of sessions limits them.
	usualSettingsBytes = 1 << 10
)

type sessionKey struct{ user, clientID string }

// session is a producer or a consumer that is alive. It is safe for concurrent use.
type session struct {
	sessionKey
	namespace, language, host string // of the request that began it

	ctx context.Context // ends with the session
	end context.CancelFunc

	consumer consumerSession

	mu            sync.Mutex
	identity      *access.Session // of the last heartbeat or settings
	settings      *v2.Settings    // as the client has sent them; nil if it has only sent heartbeats
	settingsBytes int             // under the lock of sessions instead
	routed        routedTopics
	telemetry     *telemetryStream
	seenAt        time.Time
}

// clientSettings returns the settings that the client has sent last, or nil. They must not be modified.
func (se *session) clientSettings() *v2.Settings {
	se.mu.Lock()
	defer se.mu.Unlock()
	return se.settings
}

// isAllowed reports whether the ACLs allow the session's user an operation. It is not audited.
func (se *session) isAllowed(op access.Operation, t access.ResourceType, name string) bool {
	return se.lastIdentity().IsAllowed(op, t, name)
}

func (se *session) lastIdentity() *access.Session {
	se.mu.Lock()
	defer se.mu.Unlock()
	return se.identity
}

// sendCommand queues a command for the client, and never waits. It returns false if the client has no telemetry stream, or
// has yet to read earlier commands.
func (se *session) sendCommand(command *v2.TelemetryCommand) bool {
	se.mu.Lock()
	defer se.mu.Unlock()
	if se.telemetry == nil {
		return false
	}

	select {
	case se.telemetry.commands <- command:
		return true
	default:
		return false
	}
}

// attach makes a stream the session's. It ends the one before.
func (se *session) attach(t *telemetryStream) {
	se.mu.Lock()
	defer se.mu.Unlock()

	if se.telemetry != nil && se.telemetry != t {
		se.telemetry.replaced.Set()
	}
	se.telemetry = t
}

func (se *session) detach(t *telemetryStream) {
	se.mu.Lock()
	defer se.mu.Unlock()
	if se.telemetry == t {
		se.telemetry = nil
	}
}

func (se *session) isSilentFor(d time.Duration) bool {
	se.mu.Lock()
	defer se.mu.Unlock()
	return se.telemetry == nil && time.Since(se.seenAt) > d
}

// sessions has all sessions. Its lock is taken before that of a session.
type sessions struct {
	mu            sync.RWMutex
	all           map[sessionKey]*session
	byUser        map[string]int
	settingsBytes int
}

// of returns the session of a caller, or nil.
func (ss *sessions) of(c *caller) *session {
	ss.mu.RLock()
	defer ss.mu.RUnlock()
	return ss.all[sessionKey{c.User, c.clientID}]
}

func (ss *sessions) list() []*session {
	ss.mu.RLock()
	defer ss.mu.RUnlock()
	return slices.Collect(maps.Values(ss.all))
}

// keepAlive returns the session of a caller, which it begins if there is none. Settings replace the session's, unless
// they are nil.
func (s *Server) keepAlive(c *caller, settings *v2.Settings) (*session, error) {
	size := proto.Size(settings)
	ss := &s.sessions
	ss.mu.Lock()
	defer ss.mu.Unlock()

	key := sessionKey{c.User, c.clientID}
	se, exists := ss.all[key]
	if !exists {
		hasUsedShare := !c.IsUnrestricted() && ss.byUser[c.User] >= max(s.config.MaxSessions/4, 1)
		if len(ss.all) >= s.config.MaxSessions || hasUsedShare {
			s.metrics.Refuse(refusedSessions)
			return nil, refuse(v2.Code_TOO_MANY_REQUESTS, "there are too many clients (rocketmq.max.sessions)")
		}
		se = &session{sessionKey: key, namespace: c.namespace, language: shorten.Cut(c.language(), 32), host: c.host()}
	}

	if size > usualSettingsBytes && ss.settingsBytes-se.settingsBytes+size > maxSettingsBytes {
		s.metrics.Refuse(refusedSessions)
		return nil, refuse(v2.Code_TOO_MANY_REQUESTS, "the settings of all clients together are too large")
	}

	if !exists {
		se.ctx, se.end = context.WithCancel(context.Background())
		ss.all[key] = se
		ss.byUser[c.User]++
	}

	se.mu.Lock()
	defer se.mu.Unlock()
	se.identity, se.seenAt = c.Session, time.Now()
	if settings != nil {
		ss.settingsBytes += size - se.settingsBytes
		se.settings, se.settingsBytes = settings, size
	}
	return se, nil
}

// endSession ends a session, unless it has ended.
func (s *Server) endSession(se *session) {
	ss := &s.sessions
	ss.mu.Lock()
	if ss.all[se.sessionKey] != se {
		ss.mu.Unlock()
		return
	}
	delete(ss.all, se.sessionKey)
	if ss.byUser[se.user]--; ss.byUser[se.user] == 0 {
		delete(ss.byUser, se.user)
	}
	ss.settingsBytes -= se.settingsBytes
	ss.mu.Unlock()

	se.end()
	s.consumerEnded(se)
}

// watchSessions ends the sessions of silent clients, and those whose credentials are no longer valid. Sessions do not
// end when the server drains: their clients will come back.
func (s *Server) watchSessions() {
	for wait.Sleep(s.draining, s.config.SessionTimeout/30) {
		for _, se := range s.sessions.list() {
			identity := se.lastIdentity()
			if err := s.config.CheckSession(s.Access, identity); err != nil {
				identity.Record(audit.Session, "", err.Error())
				s.metrics.Refuse(serving.RefusedSessionEnded)
				s.endSession(se)
			} else if se.isSilentFor(s.config.SessionTimeout) {
				s.endSession(se)
			}
		}
	}
}

// heartbeat keeps a session alive. After a restart of the broker, Go's client sends heartbeats for minutes before it sends
// its settings again. So a heartbeat begins a session too, although it gets RocketMQ's status for missing settings.
func (s *Server) heartbeat(c *caller, req *v2.HeartbeatRequest) (*v2.HeartbeatResponse, error) {
	errNoSettings := refuse(v2.Code_UNRECOGNIZED_CLIENT_TYPE, "the client has not sent its settings")
	if req.ClientType == v2.ClientType_CLIENT_TYPE_UNSPECIFIED && s.sessions.of(c) == nil {
		return nil, errNoSettings
	}

	se, err := s.keepAlive(c, nil)
	if err != nil {
		return nil, err
	}

	if req.ClientType == v2.ClientType_PRODUCER {
		se.noteProducer()
	}

	settings, group := se.clientSettings(), req.Group
	if group.GetName() == "" {
		group = settings.GetSubscription().GetGroup()
	}
	if group.GetName() != "" && req.ClientType != v2.ClientType_PRODUCER {
		if err := s.consumerIsAlive(c, se, group); err != nil {
			return nil, err
		}
	}

	if settings == nil {
		return nil, errNoSettings
	}
	return &v2.HeartbeatResponse{Status: statusOK}, nil
}

func (s *Server) notifyClientTermination(
	c *caller, _ *v2.NotifyClientTerminationRequest,
) (*v2.NotifyClientTerminationResponse, error) {
	if se := s.sessions.of(c); se != nil {
		s.endSession(se)
	}
	return &v2.NotifyClientTerminationResponse{Status: statusOK}, nil
}
