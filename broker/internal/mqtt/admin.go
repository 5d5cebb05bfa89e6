package mqtt

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
)

func (id sessionID) key() mqttsessions.Key {
	clientID, user := id.parts()
	return mqttsessions.Key{ClientID: clientID, User: user}
}

func (r *sessionRecord) describe(id sessionID) mqttsessions.Session {
	info := mqttsessions.Session{Key: id.key(), IsPersistent: r.expiry > 0}
	if r.leftAt != 0 {
		info.Expires = time.UnixMilli(r.leftAt + r.expiry)
	}
	return info
}

func (c *conn) describe() mqttsessions.Session {
	return mqttsessions.Session{
		Key:              c.session.id.key(),
		IsPersistent:     c.session.isPersistent,
		IsConnected:      true,
		ConnectedAt:      c.connectedAt,
		Address:          c.socket.RemoteAddr().String(),
		Version:          map[packet.Version]string{packet.V31: "3.1", packet.V311: "3.1.1", packet.V5: "5"}[c.version],
		KeepAliveSeconds: int(c.keepAlive.Seconds()),
	}
}

// liveConn returns the connection that a session has, or nil. The caller holds the server's lock.
func (s *Server) liveConn(id sessionID) *conn {
	if own := s.claims[id]; own != nil && own.conn != nil && own.conn.session != nil && !own.conn.hasStopped {
		return own.conn
	}
	return nil
}

// Sessions returns up to limit of the sessions whose client ids have a prefix, sorted by client id and user, from one on.
func (s *Server) Sessions(prefix string, from mqttsessions.Key, limit int) (sessions []mqttsessions.Session, err error) {
	first := max(newSessionID(from.ClientID, from.User), sessionID(prefix))
	found := map[sessionID]mqttsessions.Session{}
	if start, end := clientKey(first), clientKey(sessionID(prefix)).end(); string(start) < string(end) {
		err = s.State.scan(start, end, func(k key, stored []byte) error {
			if len(found) == limit {
				return errStop
			}
			r, err := decodeSessionRecord(stored)
			found[sessionID(k[keyStart:])] = r.describe(sessionID(k[keyStart:]))
			return err
		})
	}

	var connected []*conn
	for _, c := range s.connected() {
		if id := c.session.id; id >= first && strings.HasPrefix(string(id), prefix) {
			connected = append(connected, c)
		}
	}
	slices.SortFunc(connected, func(a, b *conn) int { return strings.Compare(string(a.session.id), string(b.session.id)) })
	s.mu.Lock()
	for _, c := range connected[:min(limit, len(connected))] {
		if s.liveConn(c.session.id) == c {
			found[c.session.id] = c.describe()
		}
	}
	s.mu.Unlock()

	for _, id := range slices.Sorted(maps.Keys(found))[:min(limit, len(found))] {
		sessions = append(sessions, found[id])
	}
	return sessions, err
}

// Session describes a session with its subscriptions, and with the messages that wait for it.
func (s *Server) Session(ctx context.Context, k mqttsessions.Key) (mqttsessions.Session, error) {
	id := newSessionID(k.ClientID, k.User)
	var info mqttsessions.Session
	var se *session
	record, err := s.State.loadRecord(id)
	if record != nil && err == nil {
		info = record.describe(id)
		se, err = s.State.loadSession(id, record)
	}
	if err != nil {
		return info, err
	}

	s.mu.Lock()
	if c := s.liveConn(id); c != nil {
		info, se = c.describe(), c.session
	}
	if se == nil {
		s.mu.Unlock()
		return info, mqttsessions.ErrNoSession
	}
	lists := s.describeSubscriptions(se, &info)
	through, stored := s.number, s.store(nil)
	s.mu.Unlock()

	if !await(stored.done, ctx.Done()) {
		return info, ctx.Err()
	}
	for waiting, own := range lists {
		links, _, err := s.State.readLinks(own, through, mqttsessions.MaxCounted)
		*waiting = min(*waiting+len(links), mqttsessions.MaxCounted)
		if err != nil || ctx.Err() != nil {
			return info, errors.Join(err, ctx.Err())
		}
	}
	return info, nil
}

// describeSubscriptions adds the subscriptions of a session. It returns the lists whose links have to be added to each count.
func (s *Server) describeSubscriptions(se *session, info *mqttsessions.Session) map[*int][]wantedList {
	lists, position := map[*int][]wantedList{}, min(se.position(s), s.number)
	info.Inflight, info.Subscriptions = len(se.flights), make([]mqttsessions.Subscription, len(se.all))
	for i, sub := range se.sortedSubscriptions() {
		described := &info.Subscriptions[i]
		described.Filter, described.QoS = sub.text, int(sub.options.QoS())
		if g := s.groups[sub.text]; g != nil {
			described.Waiting, lists[&described.Waiting] = len(g.returned), []wantedList{{sub.id, g.position(s)}}
		} else {
			lists[&info.Waiting] = append(lists[&info.Waiting], wantedList{sub.id, max(position, sub.since)})
		}
	}
	return lists
}

var errAdministrative = packet.Errorf(packet.AdministrativeAction, "an administrator has ended the connection")

// Disconnect ends the connection of a session, and waits for that. Its will is published.
func (s *Server) Disconnect(ctx context.Context, k mqttsessions.Key) error {
	return s.withSession(ctx, k, func(sessionID) (*commit, error) { return nil, nil })
}

// Delete ends a session with its connection, its subscriptions and the messages that wait for it. Its will is published.
func (s *Server) Delete(ctx context.Context, k mqttsessions.Key) error {
	return s.withSession(ctx, k, func(id sessionID) (*commit, error) { return s.expire(id, math.MaxInt64) })
}

// withSession ends the connection of a session that exists, and calls f with its claim.
func (s *Server) withSession(ctx context.Context, k mqttsessions.Key, f func(sessionID) (*commit, error)) error {
	id := newSessionID(k.ClientID, k.User)
	s.mu.Lock()
	isConnected := s.liveConn(id) != nil
	s.mu.Unlock()
	if record, err := s.State.loadRecord(id); err != nil {
		return err
	} else if record == nil && !isConnected {
		return mqttsessions.ErrNoSession
	}
	if err := s.journal.problem(); err != nil {
		return err
	}

	if !s.claimSession(id, nil, errAdministrative, ctx.Done()) {
		return ctx.Err()
	}
	stored, err := f(id)
	s.release(stored, id)
	return err
}
