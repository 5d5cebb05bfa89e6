package queue

import (
	"context"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// MaxMessageBytes is the size of the largest message that a consumer should accept, where its protocol lets it choose.
const MaxMessageBytes = 16 << 20

// maxUnsettledBytes bounds the sizes of a source's unsettled messages. One more message may pass it.
const maxUnsettledBytes = 8 << 20

// Inbox holds the messages of one connection, from their delivery until they are settled. M is the client's type of a
// message.
type Inbox[M any] struct {
	*Connection

	// Status is that of the task, for conditions of the connector.
	Status *connectapi.Status

	maxCount  int
	hasUnread wait.Signal

	mu       sync.Mutex
	hasRoom  *sync.Cond
	messages []M   // not settled, in the order of their delivery
	sizes    []int // of messages
	bytes    int   // the sum of sizes
	settled  int64 // how many messages came before messages[0]
	read     int64 // how many messages have become records
	isClosed bool
}

func newInbox[M any](status *connectapi.Status, maxCount int) *Inbox[M] {
	in := &Inbox[M]{Connection: newConnection(), Status: status, maxCount: maxCount, hasUnread: wait.NewSignal()}
	in.hasRoom = sync.NewCond(&in.mu)
	context.AfterFunc(in.ctx, in.stopDeliveries)
	return in
}

// Deliver adds a message that takes about size bytes. It waits until there is room. It returns false, and drops the message,
// if the task is stopping or the connection has ended. It is safe for concurrent use.
func (in *Inbox[M]) Deliver(message M, size int) bool {
	in.mu.Lock()
	defer in.mu.Unlock()

	for !in.isClosed && (len(in.messages) >= in.maxCount || in.bytes >= maxUnsettledBytes) {
		in.pauseReading()
		in.hasRoom.Wait()
		in.resumeReading()
	}
	if in.isClosed {
		return false
	}

	in.messages, in.sizes, in.bytes = append(in.messages, message), append(in.sizes, size), in.bytes+size
	in.hasUnread.Set()
	return true
}

func (in *Inbox[M]) stopDeliveries() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.isClosed = true
	in.hasRoom.Broadcast()
}

// awaitUnread returns the messages that have not become records. It returns none after a time, or when ctx or the
// connection ends.
func (in *Inbox[M]) awaitUnread(ctx context.Context, patience time.Duration) []M {
	timer := time.NewTimer(patience)
	defer timer.Stop()

	for {
		if messages := in.unread(); len(messages) > 0 {
			return messages
		}
		select {
		case <-in.hasUnread:
			continue
		case <-timer.C:
		case <-ctx.Done():
		case <-in.ctx.Done():
		}
		return in.unread()
	}
}

func (in *Inbox[M]) unread() []M {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.messages[in.read-in.settled:]
}

// markRead counts messages that have become records, and returns the total.
func (in *Inbox[M]) markRead(count int) int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.read += int64(count)
	return in.read
}

// delivered returns how many messages the connection has delivered.
func (in *Inbox[M]) delivered() int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.settled + int64(len(in.messages))
}

// unsettled returns those of the connection's first messages that are not settled.
func (in *Inbox[M]) unsettled(first int64) []M {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.messages[:max(first-in.settled, 0)]
}

// remove drops the oldest messages, which makes room for others.
func (in *Inbox[M]) remove(count int) {
	in.mu.Lock()
	defer in.mu.Unlock()

	for _, size := range in.sizes[:count] {
		in.bytes -= size
	}
	clear(in.messages[:count])
	in.messages, in.sizes, in.settled = in.messages[count:], in.sizes[count:], in.settled+int64(count)
	in.hasRoom.Broadcast()
}
