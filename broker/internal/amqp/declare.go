package amqp

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/internal/access"
)

// reservedPrefix is the prefix of the names that only the server may assign.
const reservedPrefix = "amq."

var errDefaultExchange = wire.AccessRefused.Errorf("operation not permitted on the default exchange")

// readName reads the obsolete ticket with which most methods begin, and the name after it.
func readName(in *wire.Decoder) string {
	in.Short()
	return in.ShortString()
}

func (ch *channel) exchangeAt(name string) address { return address{kindExchange, ch.conn.vhost, name} }

func (ch *channel) queueAt(name string) address {
	return address{kindQueue, ch.conn.vhost, cmp.Or(name, ch.lastQueue)}
}

// useQueue returns a queue on which the client may do an operation.
func (ch *channel) useQueue(op access.Operation, a address) (*queue, error) {
	if err := ch.conn.require(op, a); err != nil {
		return nil, err
	}

	switch q := ch.topology.queue(a); {
	case q == nil:
		return nil, a.notFound()
	case q.owner != nil && q.owner != ch.conn:
		return nil, lockedError(a)
	default:
		return q, nil
	}
}

func lockedError(a address) error {
	return wire.ResourceLocked.Errorf("cannot obtain exclusive access to locked %s", a)
}

func checkNotReserved(a address) error {
	if strings.HasPrefix(a.name, reservedPrefix) {
		return wire.AccessRefused.Errorf("%s name '%s' contains reserved prefix 'amq.*'", a.kind, a.name)
	}
	return nil
}

// lockTopology waits while the client exceeds its quota of mutations, and then locks the topology for a change.
func (ch *channel) lockTopology() (unlock func()) {
	ch.conn.pay(access.ControllerMutationRate, 0)
	ch.topology.changing.Lock()
	return ch.topology.changing.Unlock
}

// admit checks and audits the creation of a queue or an exchange. forwarding is the argument by which it can pass
// messages on to an exchange, which needs the same permissions as a binding.
func (ch *channel) admit(d *definition, forwarding string) error {
	c := ch.conn
	if err := c.require(access.Create, d.address); err != nil {
		return err
	}
	if target := d.arguments[forwarding]; target.Exists() {
		err := cmp.Or(c.require(access.Read, d.address), c.require(access.Write, ch.exchangeAt(target.Text())))
		if err != nil {
			return err
		}
	}

	d.user = c.limitedUser()
	return c.audit("create", d)
}

// operationToRedeclare returns what the client needs to declare something that exists. Any permission on it will do.
func (ch *channel) operationToRedeclare(a address) access.Operation {
	if ch.conn.user.IsAllowed(access.Describe, access.Topic, a.resource()) {
		return access.Describe
	}
	return access.Create
}

func (ch *channel) declareExchange(in *wire.Decoder) (err error) {
	var isPassive, noWait bool
	d := &definition{address: ch.exchangeAt(readName(in)), exchangeType: in.ShortString()}
	in.Bits(&isPassive, &d.isDurable, &d.isAutoDelete, &d.isInternal, &noWait)
	d.arguments = in.Table()
	if err := cmp.Or(in.End(), ch.conn.require(ch.operationToRedeclare(d.address), d.address)); err != nil {
		return err
	}

	switch {
	case d.name == "":
		err = errDefaultExchange
	case !isPassive:
		err = ch.ensureExchange(d)
	case ch.topology.find(d.address) == nil:
		err = d.notFound()
	}
	if err == nil {
		ch.reply(noWait, ch.ok())
	}
	return err
}

func (ch *channel) ensureExchange(d *definition) error {
	if !slices.Contains([]string{typeDirect, typeFanout, typeTopic, typeHeaders}, d.exchangeType) {
		return wire.PreconditionFailed.Errorf("unknown exchange type '%s': use direct, fanout, topic or headers", d.exchangeType)
	}

	defer ch.lockTopology()()
	if existing := ch.topology.find(d.address); existing != nil {
		return existing.checkEquivalent(d)
	}

	if err := cmp.Or(checkNotReserved(d.address), d.checkArguments()); err != nil {
		return err
	}
	if err := ch.admit(d, argAlternateExchange); err != nil {
		return err
	}
	return ch.topology.create(d)
}

func (ch *channel) deleteExchange(in *wire.Decoder) error {
	var ifUnused, noWait bool
	t, a := ch.topology, ch.exchangeAt(readName(in))
	in.Bits(&ifUnused, &noWait)
	if err := cmp.Or(in.End(), checkNotReserved(a), ch.conn.require(access.Delete, a)); err != nil {
		return err
	}

	defer ch.lockTopology()()
	switch e := t.find(a); {
	case a.name == "":
		return errDefaultExchange
	case ifUnused && t.bySource[a] != nil:
		return wire.PreconditionFailed.Errorf("%s in use", a)
	case e != nil:
		if err := ch.conn.audit("delete", e); err != nil {
			return err
		}
		if err := t.deleteExchange(e); err != nil {
			return err
		}
	}

	ch.reply(noWait, ch.ok())
	return nil
}

func (ch *channel) declareQueue(in *wire.Decoder) (err error) {
	var isPassive, noWait bool
	d := &definition{address: address{kindQueue, ch.conn.vhost, readName(in)}}
	in.Bits(&isPassive, &d.isDurable, &d.isExclusive, &d.isAutoDelete, &noWait)
	d.arguments, d.isDurable = in.Table(), d.isDurable && !d.isExclusive
	if err := in.End(); err != nil {
		return err
	}

	if d.name == replyQueue || ch.replyConsumer(d.name) != nil {
		ch.reply(noWait, ch.ok().ShortString(d.name).Long(0).Long(1))
		return nil
	}

	var q *queue
	ch.topology.deleteIfAbandoned(ch.topology.queue(d.address))
	if a := ch.queueAt(d.name); isPassive {
		q, err = ch.useQueue(ch.operationToRedeclare(a), a)
	} else {
		q, err = ch.ensureQueue(d)
	}
	if err != nil {
		return err
	}

	q.noteUse()
	ch.lastQueue = q.name
	ch.reply(noWait, ch.ok().ShortString(q.name).Long(uint32(q.ready())).Long(uint32(q.consumerCount())))
	return nil
}

func (ch *channel) ensureQueue(d *definition) (*queue, error) {
	if err := cmp.Or(checkNotReserved(d.address), d.checkArguments()); err != nil {
		return nil, err
	}
	if d.name == "" {
		d.name = reservedPrefix + "gen-" + rand.Text()
	}

	defer ch.lockTopology()()
	if c := ch.conn; ch.topology.queue(d.address) == nil {
		if err := ch.admit(d, argDeadLetterExchange); err != nil {
			return nil, err
		}
		c.ownsQueues = c.ownsQueues || d.isExclusive
		return ch.topology.createQueue(c.ctx, d, c)
	}

	q, err := ch.useQueue(ch.operationToRedeclare(d.address), d.address)
	switch {
	case err != nil:
		return nil, err
	case q.isExclusive != d.isExclusive:
		return nil, lockedError(d.address)
	}
	return q, q.checkEquivalent(d)
}

func (ch *channel) purgeQueue(in *wire.Decoder) error {
	a, noWait := ch.queueAt(readName(in)), in.Bit()
	q, err := ch.useQueue(access.Read, a)
	if err := cmp.Or(in.End(), err); err != nil {
		return err
	}
	if err := ch.conn.audit("purge", q.definition); err != nil {
		return err
	}

	purged, err := q.purge()
	if err == nil {
		ch.reply(noWait, ch.ok().Long(uint32(purged)))
	}
	return err
}

func (ch *channel) deleteQueue(in *wire.Decoder) error {
	var ifUnused, ifEmpty, noWait bool
	a := ch.queueAt(readName(in))
	in.Bits(&ifUnused, &ifEmpty, &noWait)
	if err := in.End(); err != nil {
		return err
	}

	defer ch.lockTopology()()
	q, err := ch.useQueue(access.Delete, a)
	switch {
	case err != nil && refusalOf(err).Code == wire.NotFound:
		ch.reply(noWait, ch.ok().Long(0))
		return nil
	case err != nil:
		return err
	case ifUnused && q.consumerCount() > 0:
		return wire.PreconditionFailed.Errorf("%s in use", a)
	case ifEmpty && q.ready() > 0:
		return wire.PreconditionFailed.Errorf("%s not empty", a)
	}

	count := q.ready()
	if err := ch.conn.audit("delete", q.definition); err != nil {
		return err
	}
	if err := ch.topology.deleteQueue(q); err != nil {
		return err
	}

	ch.reply(noWait, ch.ok().Long(uint32(count)))
	return nil
}

// changeBinding handles the four methods that bind and unbind queues and exchanges.
func (ch *channel) changeBinding(in *wire.Decoder) error {
	c, name := ch.conn, readName(in)
	b := &definition{address: address{kindBinding, c.vhost, in.ShortString()}, routingKey: in.ShortString()}
	noWait := c.method != wire.QueueUnbind && in.Bit()
	b.arguments, b.destination, b.user = in.Table(), ch.exchangeAt(name), c.limitedUser()
	if c.method == wire.QueueBind || c.method == wire.QueueUnbind {
		b.destination = ch.queueAt(name)
		if name == "" && b.routingKey == "" {
			b.routingKey = ch.lastQueue
		}
	}

	if err := cmp.Or(in.End(), c.require(access.Read, b.source()), c.require(access.Write, b.destination)); err != nil {
		return err
	}
	if b.name == "" || b.destination == ch.exchangeAt("") {
		return errDefaultExchange
	}

	defer ch.lockTopology()()
	if q := ch.topology.queue(b.destination); q != nil && q.owner != nil && q.owner != c {
		return lockedError(q.address)
	}

	var err error
	existing := ch.topology.byDestination[b.destination][b.key()]
	switch isBind := c.method == wire.QueueBind || c.method == wire.ExchangeBind; {
	case isBind && existing == nil:
		err = ch.bind(b)
	case !isBind && existing != nil:
		if err = c.audit("unbind", b); err == nil {
			err = ch.topology.unbind(bindings{b.key(): existing})
		}
	}
	if err == nil {
		ch.reply(noWait, ch.ok())
	}
	return err
}

func (ch *channel) bind(b *definition) error {
	source, destination := ch.topology.find(b.source()), ch.topology.find(b.destination)
	switch {
	case source == nil:
		return b.source().notFound()
	case destination == nil:
		return b.destination.notFound()
	}

	if err := b.checkArguments(); err != nil {
		return err
	}
	if err := ch.conn.audit("bind", b); err != nil {
		return err
	}

	b.isDurable = source.isDurable && destination.isDurable
	return ch.topology.create(b)
}
