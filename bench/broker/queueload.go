package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The load over many queues. It is the same for each number of queues.
const (
	spreadProducers   = 4
	batchesPerRequest = 8 // each for another queue
	recordsPerBatch   = 8
	spreadValueBytes  = 1007 // which makes a batch 8 KiB

	// queueStride is a prime. A producer that goes on by so many queues visits all, but no neighbors one after the other.
	queueStride = 618_041
)

// spreadProducer makes requests that write to all queues in turn.
type spreadProducer struct {
	id      int64 // -1 if it is not idempotent
	epoch   int16
	batches [batchesPerRequest][]byte
	encoded []byte
}

func newSpreadProducer(id int64, epoch int16) *spreadProducer {
	p := &spreadProducer{id: id, epoch: epoch}
	for i := range p.batches {
		p.batches[i] = batchOf(randomBytes(spreadValueBytes), recordsPerBatch)
	}
	return p
}

func plainProducers() []*spreadProducer {
	var producers []*spreadProducer
	for range spreadProducers {
		producers = append(producers, newSpreadProducer(-1, -1))
	}
	return producers
}

func (c *queueClient) idempotentProducers() ([]*spreadProducer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()

	var producers []*spreadProducer
	for range spreadProducers {
		err := retry(ctx, func() error {
			resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.broker)
			if err != nil {
				return err
			}
			if resp.ErrorCode == 0 {
				producers = append(producers, newSpreadProducer(resp.ProducerID, resp.ProducerEpoch))
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
		if err != nil {
			return nil, fmt.Errorf("asking for a producer id: %w", err)
		}
	}
	return producers, nil
}

var requestFormatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))

// request returns an encoded request, which is valid until the next call. first is the place of its first batch in the
// order of the queues, and sent is how many batches the producer has sent before.
func (p *spreadProducer) request(c *queueClient, first, sent int) []byte {
	req := kmsg.NewPtrProduceRequest()
	req.SetVersion(9)
	req.Acks, req.TimeoutMillis = -1, 30000

	for i, batch := range p.batches {
		if p.id >= 0 {
			earlierVisits := (sent + i) / c.queues
			binary.BigEndian.PutUint64(batch[batchProducerIDPos:], uint64(p.id))
			binary.BigEndian.PutUint16(batch[batchProducerEpochPos:], uint16(p.epoch))
			binary.BigEndian.PutUint32(batch[batchSequencePos:], uint32(earlierVisits*recordsPerBatch))
		}
		setChecksum(batch) // also for plain batches, so that both kinds cost the client the same

		q := (first + i) * queueStride % c.queues
		name := c.topics[q/partitionsPerTopic].name
		at := slices.IndexFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.Topic == name })
		if at < 0 {
			at, req.Topics = len(req.Topics), append(req.Topics, kmsg.ProduceRequestTopic{Topic: name})
		}
		partition := kmsg.ProduceRequestTopicPartition{Partition: int32(q % partitionsPerTopic), Records: batch}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, partition)
	}

	p.encoded = requestFormatter.AppendRequest(p.encoded[:0], req, 0)
	return p.encoded
}
