package mqtt

import (
	"context"
	"crypto/rand"
	"errors"
	"math"
	"net"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/wait"
)

// connect reads the client's CONNECT, and gives it its session.
func (c *conn) connect() error {
	s := c.server
	c.ticket.BeginLogin(nil)
	deadline := time.Now().Add(s.config.LoginTimeout)
	_ = c.socket.SetDeadline(deadline) // reading fails too if the socket is closed
	if wait.IsClosed(c.ended) {
		return net.ErrClosed
	}
	if err := c.openStream(); err != nil {
		return err
	}
	if len(c.buffer) > 0 && packet.TypeOf(c.buffer) != packet.TypeConnect {
		return errNoConnect
	}

	size, err := c.awaitPacket(min(s.config.MaxPacketBytes, maxConnectBytes), deadline)
	if err != nil {
		return err
	}
	if packet.TypeOf(c.buffer) != packet.TypeConnect {
		return errNoConnect
	}
	request, err := packet.DecodeConnect(c.buffer[:size])
	c.buffer, c.version, c.maxPacket = c.buffer[size:], request.Version, math.MaxInt32
	if err != nil {
		return err
	}

	ctx, cancel := context.WithDeadline(s.draining, deadline)
	defer cancel()
	record, properties, refusal := c.negotiate(&request)
	if refusal == nil {
		refusal = c.logIn(ctx, &request)
	}
	if refusal == nil && request.Will != nil {
		refusal = c.checkWill(request.Will)
	}
	if refusal != nil {
		return refusal
	}

	c.ticket.EndLogin()
	return c.beginSession(ctx, request.IsCleanStart, record, properties)
}

var errNoConnect = packet.Errorf(packet.ProtocolError, "the first packet is no CONNECT: this port serves MQTT")

// negotiate takes over what a client asks for, within the limits. It returns the record of its session, without a number, and
// what the client has to be told.
func (c *conn) negotiate(request *packet.Connect) (r sessionRecord, told packet.Properties, refusal *packet.Error) {
	config, asked := &c.server.config, request.Properties
	c.maxPacket = int(min(asked.Number(packet.MaximumPacketSize, math.MaxInt32), math.MaxInt32))
	c.window = min(int(asked.Number(packet.ReceiveMaximum, math.MaxUint16)), config.MaxInflight)
	c.maxAliases = min(int(asked.Number(packet.AliasMaximum, 0)), maxAliases)
	told = told.WithNumber(packet.ReceiveMaximum, uint32(config.MaxInflight)).
		WithNumber(packet.MaximumPacketSize, uint32(config.MaxPacketBytes)).
		WithNumber(packet.AliasMaximum, maxAliases)

	switch _, hasMethod := asked.Find(packet.AuthMethod); {
	case hasMethod:
		return r, nil, packet.Errorf(packet.BadAuthMethod, "enhanced authentication is not served: use a password or a certificate")
	case len(request.ClientID) > maxClientIDBytes:
		return r, nil, packet.Errorf(packet.ClientIDInvalid, "a client id may have %d bytes", maxClientIDBytes)
	case len(request.ClientID) > 0:
		c.clientID = string(request.ClientID)
	case c.version < packet.V5 && !request.IsCleanStart:
		return r, nil, packet.Errorf(packet.ClientIDInvalid, "a client without an id must ask for a clean session")
	default:
		c.clientID = "auto-" + rand.Text()
		told = told.With(packet.AssignedClientID, []byte(c.clientID))
	}

	// Before version 5, a client can't be told to ping more often.
	c.keepAlive = time.Duration(request.KeepAlive) * time.Second
	if c.version == packet.V5 && (c.keepAlive == 0 || c.keepAlive > config.MaxKeepAlive) {
		c.keepAlive = config.MaxKeepAlive
		told = told.WithNumber(packet.ServerKeepAlive, uint32(c.keepAlive.Seconds()))
	}

	seconds := asked.Number(packet.SessionExpiry, 0)
	if c.version < packet.V5 && !request.IsCleanStart {
		seconds = math.MaxUint32
	}
	if r.expiry = c.server.limitExpiry(seconds); r.expiry < 1000*int64(seconds) {
		told = told.WithNumber(packet.SessionExpiry, uint32(r.expiry/1000))
	}
	if r.will = request.Will; r.will != nil {
		r.willDelay = 1000 * int64(r.will.Properties.Number(packet.WillDelay, 0))
	}
	return r, told, nil
}

// limitExpiry returns the expiry in ms for a session whose client asks for so many seconds.
func (s *Server) limitExpiry(seconds uint32) int64 {
	return min(1000*int64(seconds), s.config.MaxSessionExpiry.Milliseconds())
}

// logIn finds out who the client is. A password counts before a certificate.
func (c *conn) logIn(ctx context.Context, request *packet.Connect) *packet.Error {
	s, from := c.server, c.origin
	var err error
	switch isOpen := s.Access.IsOpen(); {
	case s.Access.RefusalOf(from) != nil:
		if c.user, err = s.config.Logins.WithoutUsers(from, login.ByPassword(string(request.Password))); err != nil {
			return packet.Errorf(packet.NotAuthorized, "%v", err)
		}
	case len(request.Password) > 0 && !isOpen:
		if !c.hasTLS && !s.config.AllowsPlainPasswords {
			s.config.Logins.Refuse(from, "PLAIN", "the client has sent its password without TLS")
			return packet.Errorf(packet.NotAuthorized, "passwords need TLS, unless the broker has mqtt.password.insecure=true")
		}
		c.user, err = s.config.Logins.Password(ctx, from, "PLAIN", string(request.Username), string(request.Password))
	case len(c.certificates) > 0:
		c.user, err = s.config.Logins.Certificate(from, c.certificates[0])
	case isOpen || s.config.AllowsAnonymous:
		c.user = s.Access.NewSession(from, access.Identity{User: access.Anonymous})
	default:
		s.config.Logins.Refuse(from, "", "the client has connected without credentials")
		return packet.Errorf(packet.NotAuthorized, "the broker has users, so the client needs a user name and a password")
	}

	switch {
	case errors.Is(err, ctx.Err()) && err != nil:
		return packet.Errorf(packet.ServerBusy, "the broker has had no time to check the password")
	case err != nil:
		wait.Sleep(ctx, s.config.FailedLoginDelay)
		return packet.Errorf(packet.BadCredentials, "the credentials are not valid")
	case !s.conns.CountFor(c.user.User, c, s.config.ConnectionsPerUser):
		return packet.Errorf(packet.QuotaExceeded, "the user has too many connections (max.connections.per.user)")
	}
	return nil
}

func (c *conn) checkWill(will *packet.Publish) *packet.Error {
	if refusal := checkMessage(will); refusal != nil {
		return refusal
	}
	c.hasWill = true
	_, refusal := c.routeToPublish("CONNECT", will.Topic)
	return refusal
}

var (
	errTakenOver   = packet.Errorf(packet.SessionTakenOver, "another connection has the same client id")
	errUnavailable = packet.Errorf(packet.ServerUnavailable, "the broker can't store sessions now; its log says why")
)

// beginSession resumes the client's session or begins a new one, and sends CONNACK when that is durable.
func (c *conn) beginSession(ctx context.Context, isClean bool, record sessionRecord, told packet.Properties) error {
	s, id := c.server, newSessionID(c.clientID, c.user.User)
	if !s.claimSession(id, c, errTakenOver, ctx.Done()) {
		return errUnavailable
	}
	hasSession, stored, err := c.openSession(id, isClean, record)
	if err != nil {
		s.release(nil, id)
		return err
	}

	if stored != nil && !await(stored.done, ctx.Done()) {
		return errUnavailable
	}
	if err := c.write(packet.AppendConnAck(nil, c.version, hasSession, packet.Success, told), s.config.StallTimeout); err != nil {
		return err
	}
	c.beginSending()
	return nil
}

// openSession attaches the connection to a session that it has claimed. The commit is nil if nothing had to be stored.
func (c *conn) openSession(id sessionID, isClean bool, record sessionRecord) (hasSession bool, _ *commit, err error) {
	s := c.server
	old, err := s.State.loadRecord(id)
	var earlier *session
	if old != nil && err == nil {
		earlier, err = s.State.loadSession(id, old)
	}
	if err != nil {
		return false, nil, errors.Join(errUnavailable, err)
	}
	needsRecord := record.expiry > 0 || record.will != nil
	if (needsRecord || old != nil) && s.journal.problem() != nil {
		return false, nil, errUnavailable
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if old == nil && needsRecord && s.storedSessions >= s.config.MaxSessions {
		return false, nil, packet.Errorf(packet.QuotaExceeded, "the broker has too many sessions (mqtt.max.sessions)")
	}

	var all changes
	se := newSession(id)
	if old != nil {
		hasSession = !isClean && earlier.isPersistent && now() < old.leftAt+old.expiry
		// A will that a restart has held back is not published when its client comes back in time.
		if isDue := old.due() <= now(); old.will != nil && (isDue || !hasSession && old.notBefore == 0) {
			s.publishWill(old.will)
		}
		if hasSession {
			se = earlier
		}
	}

	c.connectedAt = time.Now()
	s.attach(se, c)
	if old != nil && (!hasSession || record.expiry == 0) {
		s.unstoreSession(earlier, &all)
	}
	se.expiry, se.isPersistent, se.hasRecord, record.number = record.expiry, record.expiry > 0, needsRecord, se.number
	if s.addProgress(se, &all); needsRecord {
		s.replaceRecord(id, old, &record, &all)
	} else {
		s.replaceRecord(id, old, nil, &all)
	}
	if len(all) == 0 {
		return false, nil, nil
	}
	return hasSession, s.store(all), nil
}

// refuseLogin tells a client that has got no session why, and closes the socket.
func (c *conn) refuseLogin() {
	if c.farewell != nil && c.version != 0 {
		c.sayFarewell(packet.AppendConnAck(nil, c.version, false, c.farewell.Reason, c.explanation()))
	}
	c.closeSocket()
}

// explanation returns the properties that say why the connection ends, as far as the client takes them.
func (c *conn) explanation() packet.Properties {
	const restOfPacket = 16
	if text := []byte(c.farewell.Text); packet.IsText(text) && len(text)+restOfPacket <= c.maxPacket {
		return packet.Properties{}.With(packet.ReasonString, text)
	}
	return nil
}

func (c *conn) handleDisconnect(p []byte) error {
	reason, properties, err := packet.DecodeDisconnect(p, c.version)
	if err != nil {
		return err
	}

	s := c.server
	s.mu.Lock()
	defer s.mu.Unlock()
	if expiry, isSet := properties.Find(packet.SessionExpiry); isSet {
		if c.session.expiry == 0 && expiry.Number > 0 {
			return packet.Errorf(packet.ProtocolError, "a session that has connected without an expiry can't get one")
		}
		c.session.expiry = s.limitExpiry(expiry.Number)
	}
	c.hasWill = c.hasWill && reason != packet.Success
	return errDisconnected
}

// disconnect says farewell to a client that has a session, and stores what becomes of that.
func (c *conn) disconnect() {
	s, se := c.server, c.session
	const patience = time.Second
	cut := time.AfterFunc(patience, func() { c.socket.Close() })
	if c.lastCommit != nil { // the client gets its acknowledgements
		await(c.lastCommit.done, s.stopped.Done())
	}
	c.stopSending()

	s.mu.Lock()
	s.detach(se)
	s.clientBytes -= c.aliasBytes
	last, isAccepted := slices.Clone(c.control), c.isAccepted
	s.mu.Unlock()
	switch {
	case c.farewell == nil:
	case isAccepted:
		last = packet.AppendDisconnect(last, c.version, c.farewell.Reason, c.explanation())
	default:
		last = packet.AppendConnAck(nil, c.version, false, packet.ServerUnavailable, c.explanation())
	}
	c.sayFarewell(last)
	cut.Stop()

	stored := c.storeEnd()
	s.release(stored, se.id)
	c.closeSocket()
}

// storeEnd stores that the session has no connection any more. The commit is nil if it has no record.
func (c *conn) storeEnd() *commit {
	s, se := c.server, c.session
	if !se.hasRecord {
		return nil
	}
	if !c.isAccepted { // its record may still be on its way
		await(s.journal.change(nil).done, s.stopped.Done())
	}
	old, err := s.State.loadRecord(se.id)           // it has the will
	if c.hasWill && old != nil && old.will != nil { // the rights may have changed since the login
		_, refusal := c.routeToPublish("will", old.will.Topic)
		c.hasWill = refusal == nil && c.user.Ended() == nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	var all changes
	s.addProgress(se, &all)
	if isCutOff := c.farewell == errShuttingDown; old == nil || err != nil || isCutOff { // the next start deals with it
		return s.store(all)
	}

	changed := *old
	changed.expiry, changed.leftAt = se.expiry, now()
	if !c.hasWill || !c.isAccepted {
		changed.will = nil
	}
	return s.store(append(all, s.advance(se, old, changed, changed.leftAt)...))
}

// sayFarewell sends the last packets, if the client takes them soon.
func (c *conn) sayFarewell(packets []byte) {
	if c.farewell != nil {
		c.server.metrics.Refuse(c.farewell.Reason.String())
	}
	if len(packets) > 0 && !c.isBroken {
		_ = c.stream.SetWriteDeadline(time.Now().Add(time.Second))
		_, _ = c.stream.Write(packets) // the connection ends in any case
	}
	if socket, isTCP := c.socket.(*net.TCPConn); isTCP {
		_ = socket.CloseWrite()
	}
}

// closeSocket closes the socket. If the client may still be sending, it first reads that for a moment. Otherwise the kernel would
// reset the connection, and the client might not get the farewell.
func (c *conn) closeSocket() {
	if c.farewell != nil && c.farewell != errShuttingDown && !c.isBroken {
		const patience, maxReads = 200 * time.Millisecond, 1000
		_ = c.socket.SetReadDeadline(time.Now().Add(patience))
		buffer := readBuffers.Get().(*[readBufferBytes]byte)
		for range maxReads {
			if _, err := c.socket.Read(buffer[:]); err != nil {
				break
			}
		}
		readBuffers.Put(buffer)
	}
	c.socket.Close()
}
