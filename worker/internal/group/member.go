package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/internal/assign"
)

// Config describes a member.
type Config struct {
	Group             string
	URL               string // at which other workers reach the REST interface of this one, with a slash at the end
	SessionTimeout    time.Duration
	HeartbeatInterval time.Duration
	RebalanceTimeout  time.Duration
	MaxRebalanceDelay time.Duration // how long the work of a worker that crashed is kept for it
	View              View
	Metrics           *Metrics // nil: they are not shown

	// KeyIDs are the ids of the keys with which this worker can open sealed secrets.
	KeyIDs []string

	// CheckStateLease returns an error while another process may take this worker's place without the coordinator's knowledge. The
	// member then sends no request, so its lease ends as if the coordinator were away. It may be nil.
	CheckStateLease func() error

	// BeforeJoin is called before the worker joins a rebalance. It reads the config topic to its end, waits until
	// this worker has stopped all tasks that the topic has replaced or removed, and returns the config offset up
	// to which that is so. If it fails, or ctx ends before that, it returns the last stable offset.
	BeforeJoin func(ctx context.Context) (configOffset int64)

	// OnAssigned is called at the end of a rebalance. It returns when the revoked tasks have stopped; the new
	// ones may start later.
	OnAssigned func(ctx context.Context, a Assignment)

	// OnLost is called when the worker is no member any more. It stops all connectors and tasks, since other
	// workers may already run them.
	OnLost func(ctx context.Context, cause error)
}

// View is what the leader has to know to assign work.
type View interface {
	// Offset returns the config offset up to which the configuration has been read.
	Offset() int64

	// ReadToEnd waits until everything that was written before now has been read.
	ReadToEnd(ctx context.Context) error

	// Configured returns the work of each connector.
	Configured() map[string]assign.Work

	// LastOwners returns who last ran the given units, as far as that is known.
	LastOwners(ctx context.Context, units []assign.Unit) (map[assign.Unit]Owner, error)
}

// Owner is a worker that ran a unit.
type Owner struct {
	URL     string // of its REST interface
	Crashed bool   // it never reported that it had stopped the unit, so it has crashed if it is no member any more
}

// Assignment is the outcome of a rebalance for this worker.
type Assignment struct {
	Generation int32
	MemberID   string
	IsLeader   bool
	LeaderURL  string

	// ConfigOffset is how far the leader had read the config topic when it assigned the work. StableOffset is
	// the stable offset: every member has stopped all tasks that the topic had replaced or removed up to there.
	ConfigOffset int64
	StableOffset int64

	Add, Revoke []assign.Unit

	// Owners has the URL of the worker that runs each unit after this rebalance. It is nil unless this worker
	// leads.
	Owners map[assign.Unit]string

	// SharedKeyIDs are the ids of the keys for secrets that every member has. It is nil unless this worker leads.
	SharedKeyIDs []string
}

// Member is a worker's membership in its group.
type Member struct {
	cfg    Config
	client *kgo.Client
	log    *slog.Logger
	lease  lease

	rejoin           wait.Signal
	generationEnded  latestError  // put by the heartbeats
	rebalancingSince atomic.Int64 // when the present rebalance began here, in Unix nanoseconds; 0 if there is none

	// The fields below belong to the goroutine of Run, and to joinAndSync while Run waits for it.
	started       time.Time
	id            string        // "" asks the coordinator for a new one
	generation    int32         // -1 without a membership
	wasMember     bool          // it has got an assignment at least once since it started
	hasAssignment bool          // OnAssigned was called, and OnLost was not called since
	running       []assign.Unit // in the order in which they were assigned
	members       int           // of the generation; 0 unless this worker leads
	assigner      assigner
}

// New returns a member. It joins the group when Run is called.
func New(cfg Config, clients *kafka.Clients, log *slog.Logger) (*Member, error) {
	client, err := clients.Raw("group", kgo.RetryTimeout(cfg.SessionTimeout), kgo.RequestRetries(3))
	if err != nil {
		return nil, err
	}
	if cfg.Metrics == nil {
		cfg.Metrics = NewMetrics(nil)
	}
	return &Member{
		cfg:    cfg,
		client: client,
		log:    log,
		lease: lease{
			sessionTimeout:   cfg.SessionTimeout,
			rebalanceTimeout: cfg.RebalanceTimeout,
			generation:       -1,
		},
		rejoin:          wait.NewSignal(),
		generationEnded: make(latestError, 1),
		generation:      -1,
		assigner:        assigner{cfg: cfg, log: log},
	}, nil
}

// Rejoin asks for a rebalance, because connectors or tasks came or went. It never blocks.
func (m *Member) Rejoin() { m.rejoin.Set() }

// OverdueRebalance returns how long the group has been rebalancing, if that is longer than the rebalance timeout;
// otherwise it returns 0.
func (m *Member) OverdueRebalance() time.Duration {
	began := m.rebalancingSince.Load()
	if began == 0 {
		return 0
	}
	if took := time.Since(time.Unix(0, began)); took > m.cfg.RebalanceTimeout {
		return took
	}
	return 0
}

// Run keeps the membership until ctx ends, and then leaves the group. No callback is called after it has
// returned.
//
// It returns an error if the broker refuses the worker for a reason that lasts until somebody changes a
// configuration. It does so only if the worker has not been a member since it started; see explainRefusal.
func (m *Member) Run(ctx context.Context) error {
	m.started = time.Now()
	defer m.client.Close()

	heartbeatCtx, stopHeartbeats := context.WithCancel(ctx)
	heartbeatsStopped := make(chan struct{})
	go func() {
		defer close(heartbeatsStopped)
		m.sendHeartbeats(heartbeatCtx)
	}()
	defer func() {
		stopHeartbeats()
		<-heartbeatsStopped
	}()

	// A worker that is out of its group refuses to change configurations, so it has to notice soon that the
	// broker is back.
	backoff := wait.Backoff{First: 100 * time.Millisecond, Max: time.Second}
	for ctx.Err() == nil {
		err := m.runGeneration(ctx)
		if err == nil {
			backoff.Reset()
			continue
		}
		if ctx.Err() != nil {
			break
		}

		pause := backoff.Next()
		refusal, isFinal := m.explainRefusal(ctx, err)
		switch {
		case isFinal:
			return refusal
		case refusal != nil:
			m.log.Error("the broker refuses this worker, trying again", "error", refusal, "in", pause)
		default:
			m.log.Info("this worker could not join its group or stay in it, trying again",
				"group", m.cfg.Group, "error", err, "in", pause)
		}

		m.checkMembership(ctx, err)
		wait.Sleep(ctx, pause)
	}

	m.leave()
	return nil
}

// runGeneration takes part in a rebalance and returns when the next one is due.
func (m *Member) runGeneration(ctx context.Context) error {
	assigned, err := m.rebalance(ctx)
	if err != nil {
		return err
	}
	if assigned.Error == errorConfigMismatch {
		return m.cfg.View.ReadToEnd(ctx)
	}

	m.running = append(without(m.running, assigned.Revoked), assigned.Assigned...)
	m.assigner.delayEnds = time.Time{}
	if assigned.DelayMs > 0 {
		m.assigner.delayEnds = time.Now().Add(time.Duration(assigned.DelayMs) * time.Millisecond)
	}

	m.wasMember, m.hasAssignment = true, true
	m.cfg.OnAssigned(ctx, Assignment{
		Generation:   m.generation,
		MemberID:     m.id,
		IsLeader:     assigned.Leader == m.id,
		LeaderURL:    assigned.LeaderURL,
		ConfigOffset: assigned.ConfigOffset,
		StableOffset: assigned.StableOffset,
		Add:          assigned.Assigned,
		Revoke:       assigned.Revoked,
		Owners:       m.assigner.owners,
		SharedKeyIDs: m.assigner.sharedKeyIDs,
	})
	if len(assigned.Revoked) > 0 {
		m.Rejoin() // the next rebalance hands out what was revoked
	}

	err = m.awaitNextRebalance(ctx)
	switch {
	case err == nil, errors.Is(err, kerr.RebalanceInProgress), errors.Is(err, context.Canceled):
		return nil
	case isMembershipLost(err):
		m.id = ""
		m.lose(ctx, fmt.Errorf("the coordinator no longer counts this worker as a member: %w", err))
		return nil
	}
	return err
}

// awaitNextRebalance waits until the generation ends. It returns nil if this worker has a reason for another
// rebalance, or if ctx has ended. Otherwise it returns what a heartbeat has met: [kerr.RebalanceInProgress] if
// another member has begun a rebalance, or the reason why the membership may be lost.
func (m *Member) awaitNextRebalance(ctx context.Context) error {
	var delayOver <-chan time.Time
	if !m.assigner.delayEnds.IsZero() {
		timer := time.NewTimer(time.Until(m.assigner.delayEnds) + time.Millisecond)
		defer timer.Stop()
		delayOver = timer.C
	}

	select {
	case <-ctx.Done():
		return nil
	case <-m.rejoin:
		return nil
	case <-delayOver:
		return nil
	case err := <-m.generationEnded:
		return err
	}
}

// rebalance joins the group for a new generation, and returns what was assigned to this worker.
//
// A rebalance may wait for other members for longer than a session timeout. That is no reason to give up as long
// as the coordinator answers heartbeats. When it has not answered any for a session timeout, a worker that still
// has an assignment gives up, since it must stop what it runs.
func (m *Member) rebalance(ctx context.Context) (assignmentMessage, error) {
	m.forgetRequests()
	m.rebalancingSince.CompareAndSwap(0, time.Now().UnixNano())
	m.cfg.Metrics.isRebalancing.Set(1)
	attemptCtx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)

	type result struct {
		assigned assignmentMessage
		err      error
	}
	done := make(chan result, 1)
	go func() {
		assigned, err := m.joinAndSync(attemptCtx)
		done <- result{assigned, err}
	}()

	for {
		select {
		case err := <-m.generationEnded:
			if errors.Is(err, errLeaseExpired) && m.hasAssignment {
				giveUp(err)
			}

		case r := <-done:
			if r.err == nil {
				began := time.Unix(0, m.rebalancingSince.Swap(0))
				if r.assigned.Error != errorConfigMismatch {
					m.cfg.Metrics.endRebalance(began, m.generation, m.members)
				}
				return r.assigned, nil
			}
			if cause := context.Cause(attemptCtx); cause != nil && ctx.Err() == nil {
				return assignmentMessage{}, cause
			}
			return assignmentMessage{}, r.err
		}
	}
}

// forgetRequests drops all reasons for a rebalance that came before now, since one begins now.
func (m *Member) forgetRequests() {
	select {
	case <-m.rejoin:
	default:
	}
	m.generationEnded.clear()
}

func (m *Member) joinAndSync(ctx context.Context) (assignmentMessage, error) {
	prepareCtx, cancel := context.WithTimeout(ctx, m.cfg.RebalanceTimeout/2)
	configOffset := m.cfg.BeforeJoin(prepareCtx)
	cancel()

	m.lease.beginJoin()
	joined, err := m.join(ctx, configOffset)
	if err != nil {
		return assignmentMessage{}, err
	}
	return m.sync(ctx, joined)
}

// protocolName is the name of the group protocol. Its messages are those of Kafka Connect's protocol
// "sessioned", but Java's workers must not be in one group with ours, since neither kind can run all connectors of
// the other. Because of the different name the coordinator refuses a worker that wants to join a group of the
// other kind.
const protocolName = "penstock"

// protocolType is the type of all groups of Kafka Connect workers.
const protocolType = "connect"

// join asks to take part in the next generation. It returns when that has begun: when all members have asked, or the
// coordinator has removed those that have not.
func (m *Member) join(ctx context.Context, configOffset int64) (*kmsg.JoinGroupResponse, error) {
	metadata := metadataMessage{URL: m.cfg.URL, ConfigOffset: configOffset, Running: m.running, KeyIDs: m.cfg.KeyIDs}
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = protocolName
	protocol.Metadata = metadata.encode(versionSessioned)

	for {
		request := kmsg.NewPtrJoinGroupRequest()
		request.Group = m.cfg.Group
		request.MemberID = m.id
		request.ProtocolType = protocolType
		request.Protocols = append(request.Protocols, protocol)
		request.SessionTimeoutMillis = int32(m.cfg.SessionTimeout.Milliseconds())
		request.RebalanceTimeoutMillis = int32(m.cfg.RebalanceTimeout.Milliseconds())

		sent := time.Now()
		response, err := request.RequestWith(ctx, checkedClient{m})
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if errors.Is(err, kerr.MemberIDRequired) {
			m.id = response.MemberID
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("joining group %s: %w", m.cfg.Group, err)
		}

		m.id, m.generation, m.members = response.MemberID, response.Generation, len(response.Members)
		m.lease.joined(m.id, m.generation, sent)
		return response, nil
	}
}

// sync returns the assignment of this worker. If it leads, it computes those of all members first.
func (m *Member) sync(ctx context.Context, joined *kmsg.JoinGroupResponse) (assignmentMessage, error) {
	request := kmsg.NewPtrSyncGroupRequest()
	request.Group = m.cfg.Group
	request.MemberID = m.id
	request.Generation = m.generation
	request.ProtocolType = kmsg.StringPtr(protocolType)
	request.Protocol = joined.Protocol

	if joined.LeaderID == m.id {
		assignments, err := m.assigner.assign(ctx, joined)
		if err != nil {
			return assignmentMessage{}, err
		}
		request.GroupAssignment = assignments
	} else {
		m.assigner.resign()
	}

	sent := time.Now()
	response, err := request.RequestWith(ctx, checkedClient{m})
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if errors.Is(err, kerr.RebalanceInProgress) {
		// Another rebalance has begun already. The worker has to join again, as after a config mismatch.
		return assignmentMessage{Error: errorConfigMismatch}, nil
	}
	if err != nil {
		return assignmentMessage{}, fmt.Errorf("syncing with group %s: %w", m.cfg.Group, err)
	}
	m.lease.renew(sent)
	return decodeAssignment(response.MemberAssignment)
}

// checkMembership gives the membership up if that is what a failed rebalance means, or if the coordinator has
// been silent for too long.
func (m *Member) checkMembership(ctx context.Context, err error) {
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) {
		m.id = ""
		m.lose(ctx, err)
		return
	}
	if m.hasAssignment && m.lease.remaining() <= 0 {
		m.lose(ctx, fmt.Errorf("no response from the group coordinator for %v: %w", m.cfg.SessionTimeout, err))
	}
}

// lose ends the membership. The worker keeps its member id, unless the caller has cleared it because the
// coordinator refused it: a coordinator that restarts still knows its members. If they came back with new ids,
// it would wait a session timeout for the old ones.
func (m *Member) lose(ctx context.Context, cause error) {
	hadAssignment := m.hasAssignment

	m.cfg.Metrics.loseMembership()
	m.lease.end()
	m.generation = -1
	m.hasAssignment = false
	m.running = nil
	m.assigner.resign()

	if hadAssignment {
		m.cfg.OnLost(ctx, cause)
	}
}

// leave tells the coordinator that the worker goes, so that others get its work at once.
func (m *Member) leave() {
	if m.id == "" {
		return
	}

	timeout := 2 * time.Second
	silence := m.cfg.SessionTimeout - m.lease.remaining()
	switch {
	case !m.hasAssignment:
		// The worker was still joining, and there is no lease that shows whether the coordinator answers.
		timeout = 500 * time.Millisecond

	case silence > max(2*time.Second, 2*m.cfg.HeartbeatInterval):
		m.log.Warn("the group coordinator does not respond, so this worker cannot leave its group; "+
			"it will be removed after its session timeout",
			"group", m.cfg.Group, "session", m.cfg.SessionTimeout)
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID = m.id
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = m.cfg.Group
	request.MemberID = m.id
	request.Members = append(request.Members, member)
	if _, err := request.RequestWith(ctx, m.client); err != nil {
		m.log.Debug("leaving the worker group failed; this worker will be removed after its session timeout", "error", err)
	}
}
