package sharegroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/topic"
)

// record is a metadata record of a share group: about the group itself, or about one of its partitions. Its parts are
// applied in the order of these fields.
type record struct {
	number uint64   // of the group
	queue  queue.ID // 0: the record is about the group

	// isCleared removes all that the group has, or all that it has in the queue, except dead letters below keptBelow.
	isCleared bool
	keptBelow int64

	group    *storedGroup
	progress *progress

	removedDelays, removedLetters []reference
	addedDelays, addedLetters     []reference
}

// changesReferences reports whether the record adds or removes delayed messages or dead letters.
func (r *record) changesReferences() bool {
	return r.isCleared || len(r.removedDelays)+len(r.removedLetters)+len(r.addedDelays)+len(r.addedLetters) > 0
}

// storedGroup is the part of a group that survives a restart.
type storedGroup struct {
	id          string
	exists      bool // false: there are only settings for it
	ownSettings map[string]string

	hasConsumers bool      // its members are consumers (consumer.go), or were the last time that it had any
	aliveLanes   []laneKey // sorted
}

// progress says how far a group is in a partition. It survives a restart, except for the locks of Kafka's members.
type progress struct {
	id              PartitionID
	knownPartitions int32 // how many the topic had when the group began to read it

	next        int64 // the first offset that the group has not read
	runs        runs
	delayed     int64 // how many messages wait for their time
	deadLetters int64
	latestTime  int64 // the highest time that a reference has had

	checksum    uint64 // of the references; see reference.checksum
	heldThrough int64  // what next was before a reset has removed references; the records stay until it is there again
}

// reference stands for a message that is delayed, or for a dead letter.
type reference struct {
	offset     int64
	time       int64 // in Unix ms: when it is due, or when it was given up
	deliveries int16
	reason     Reason // of a dead letter
}

// checksum returns what the reference adds to the checksum of its partition, which is the sum over all references.
func (r reference) checksum() uint64 {
	var buffer [4 * binary.MaxVarintLen64]byte
	return xxhash.Sum64(r.appendTo(buffer[:0]))
}

func checksumOf(lists ...[]reference) (sum uint64) {
	for _, list := range lists {
		for _, r := range list {
			sum += r.checksum()
		}
	}
	return sum
}

// Records are written in recordVersion. firstRecordVersion has the same fields, apart from those for groups of consumers, lanes,
// stored locks, and messages that are set aside.
const (
	firstRecordVersion = 1
	recordVersion      = 2
)

// The fields of a record, as docs/internals/formats/metadata.md describes them.
const (
	fieldNumber         protowire.Number = 1
	fieldQueue          protowire.Number = 2
	fieldIsCleared      protowire.Number = 3
	fieldKeptBelow      protowire.Number = 4
	fieldGroup          protowire.Number = 5
	fieldProgress       protowire.Number = 6
	fieldRemovedDelays  protowire.Number = 7
	fieldRemovedLetters protowire.Number = 8
	fieldAddedDelays    protowire.Number = 9
	fieldAddedLetters   protowire.Number = 10
)

// The fields of a group, and of each of its settings and lanes.
const (
	fieldGroupID      protowire.Number = 1
	fieldGroupExists  protowire.Number = 2
	fieldGroupSetting protowire.Number = 3
	fieldHasConsumers protowire.Number = 4
	fieldLane         protowire.Number = 5

	fieldSettingName  protowire.Number = 1
	fieldSettingValue protowire.Number = 2

	fieldLaneName  protowire.Number = 1
	fieldLaneTopic protowire.Number = 2
)

// The fields of a progress.
const (
	fieldTopic           protowire.Number = 1
	fieldPartition       protowire.Number = 2
	fieldKnownPartitions protowire.Number = 3
	fieldNext            protowire.Number = 4
	fieldRuns            protowire.Number = 5
	fieldDelayedCount    protowire.Number = 6
	fieldDeadLetterCount protowire.Number = 7
	fieldLatestTime      protowire.Number = 8
	fieldChecksum        protowire.Number = 9
	fieldHeldThrough     protowire.Number = 10
	fieldHolder          protowire.Number = 11
	fieldLocks           protowire.Number = 12
	fieldLockedRuns      protowire.Number = 13
)

// encode returns the payload of a commitlog.KindShare frame.
func (r *record) encode() []byte {
	b := append(make([]byte, 0, 96), recordVersion)
	b = statemachine.AppendFixed64(b, fieldNumber, r.number)
	b = statemachine.AppendNumberUnlessZero(b, fieldQueue, uint64(r.queue))
	b = statemachine.AppendBool(b, fieldIsCleared, r.isCleared)
	b = statemachine.AppendNumberUnlessZero(b, fieldKeptBelow, uint64(r.keptBelow))
	if r.group != nil {
		b = statemachine.AppendBytes(b, fieldGroup, r.group.encode())
	}
	if r.progress != nil {
		b = statemachine.AppendBytes(b, fieldProgress, r.progress.encode())
	}
	b = appendReferences(b, fieldRemovedDelays, r.removedDelays)
	b = appendReferences(b, fieldRemovedLetters, r.removedLetters)
	b = appendReferences(b, fieldAddedDelays, r.addedDelays)
	return appendReferences(b, fieldAddedLetters, r.addedLetters)
}

func (g *storedGroup) encode() []byte {
	b := statemachine.AppendString(nil, fieldGroupID, g.id)
	b = statemachine.AppendBool(b, fieldGroupExists, g.exists)
	for _, name := range slices.Sorted(maps.Keys(g.ownSettings)) {
		setting := statemachine.AppendString(nil, fieldSettingName, name)
		setting = statemachine.AppendString(setting, fieldSettingValue, g.ownSettings[name])
		b = statemachine.AppendBytes(b, fieldGroupSetting, setting)
	}
	b = statemachine.AppendBool(b, fieldHasConsumers, g.hasConsumers)
	for _, key := range g.aliveLanes {
		name := statemachine.AppendString(nil, fieldLaneName, key.name)
		b = statemachine.AppendBytes(b, fieldLane, statemachine.AppendString(name, fieldLaneTopic, key.topic))
	}
	return b
}

func (p *progress) encode() []byte {
	b := statemachine.AppendBytes(make([]byte, 0, 64), fieldTopic, p.id.Topic[:])
	b = statemachine.AppendNumberUnlessZero(b, fieldPartition, uint64(p.id.Partition))
	b = statemachine.AppendNumberUnlessZero(b, fieldKnownPartitions, uint64(p.knownPartitions))
	b = statemachine.AppendNumberUnlessZero(b, fieldNext, uint64(p.next))
	b = statemachine.AppendBytes(b, fieldRuns, p.runs.encode())
	b = statemachine.AppendNumberUnlessZero(b, fieldDelayedCount, uint64(p.delayed))
	b = statemachine.AppendNumberUnlessZero(b, fieldDeadLetterCount, uint64(p.deadLetters))
	b = statemachine.AppendNumberUnlessZero(b, fieldLatestTime, uint64(p.latestTime))
	b = statemachine.AppendNumberUnlessZero(b, fieldChecksum, p.checksum)
	b = statemachine.AppendNumberUnlessZero(b, fieldHeldThrough, uint64(p.heldThrough))
	return p.runs.appendLocks(b)
}

// encode returns three numbers for each run without a stored lock: its distance from the one before, its length, and its
// deliveries that have ended.
func (rs runs) encode() (b []byte) {
	var end int64
	for _, r := range rs {
		if r.lock != nil {
			continue
		}
		if r.isAcquired() {
			r.deliveries--
		}
		b = appendNumbers(b, r.first-end, r.count(), int64(r.deliveries))
		end = r.last + 1
	}
	return b
}

func appendReferences(b []byte, field protowire.Number, references []reference) []byte {
	if len(references) == 0 {
		return b
	}
	var list []byte
	for _, r := range references {
		list = r.appendTo(list)
	}
	return statemachine.AppendBytes(b, field, list)
}

func (r reference) appendTo(b []byte) []byte {
	return appendNumbers(b, r.offset, r.time, int64(r.deliveries), int64(r.reason))
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// readNumbers fills numbers with what appendNumbers has written, and returns the rest.
func readNumbers(b []byte, numbers []int64) (rest []byte, err error) {
	for i := range numbers {
		n, size := binary.Uvarint(b)
		if size <= 0 || int64(n) < 0 {
			return nil, errors.New("a list of numbers is not valid")
		}
		numbers[i], b = int64(n), b[size:]
	}
	return b, nil
}

// decodeRecord reads the payload of a commitlog.KindShare frame. The record shares no memory with it.
func decodeRecord(payload []byte) (*record, error) {
	r, version := new(record), uint8(recordVersion)
	if len(payload) > 0 && payload[0] == firstRecordVersion {
		version = firstRecordVersion
	}
	if err := statemachine.DecodeRecord(payload, version, r.decodeField); err != nil {
		return nil, fmt.Errorf("decoding the record of a share group: %w", err)
	}
	return r, nil
}

func (r *record) decodeField(f statemachine.Field) (err error) {
	switch f.Number {
	case fieldNumber:
		r.number = f.Value
	case fieldQueue:
		r.queue = queue.ID(f.Value)
	case fieldIsCleared:
		r.isCleared = f.Value != 0
	case fieldKeptBelow:
		r.keptBelow = int64(f.Value)
	case fieldGroup:
		r.group = new(storedGroup)
		err = statemachine.EachField(f.Bytes, r.group.decodeField)
	case fieldProgress:
		r.progress = new(progress)
		err = statemachine.EachField(f.Bytes, (&progressDecoder{progress: r.progress}).decodeField)
	case fieldRemovedDelays:
		r.removedDelays, err = decodeReferences(f.Bytes)
	case fieldRemovedLetters:
		r.removedLetters, err = decodeReferences(f.Bytes)
	case fieldAddedDelays:
		r.addedDelays, err = decodeReferences(f.Bytes)
	case fieldAddedLetters:
		r.addedLetters, err = decodeReferences(f.Bytes)
	}
	return err
}

func (g *storedGroup) decodeField(f statemachine.Field) error {
	switch f.Number {
	case fieldGroupID:
		g.id = string(f.Bytes)
	case fieldGroupExists:
		g.exists = f.Value != 0
	case fieldGroupSetting:
		texts, err := decodeTexts(f.Bytes)
		put(&g.ownSettings, texts[fieldSettingName], texts[fieldSettingValue])
		return err
	case fieldHasConsumers:
		g.hasConsumers = f.Value != 0
	case fieldLane:
		texts, err := decodeTexts(f.Bytes)
		g.aliveLanes = append(g.aliveLanes, laneKey{topic: texts[fieldLaneTopic], name: texts[fieldLaneName]})
		return err
	}
	return nil
}

// decodeTexts returns the fields of a message that has only strings.
func decodeTexts(message []byte) (map[protowire.Number]string, error) {
	texts := map[protowire.Number]string{}
	return texts, statemachine.EachField(message, func(f statemachine.Field) error {
		texts[f.Number] = string(f.Bytes)
		return nil
	})
}

func (p *progress) decodeField(f statemachine.Field) (err error) {
	switch f.Number {
	case fieldTopic:
		if len(f.Bytes) != len(p.id.Topic) {
			return fmt.Errorf("a topic id of %d bytes", len(f.Bytes))
		}
		p.id.Topic = topic.ID(f.Bytes)
	case fieldPartition:
		p.id.Partition = int32(f.Value)
	case fieldKnownPartitions:
		p.knownPartitions = int32(f.Value)
	case fieldNext:
		p.next = int64(f.Value)
	case fieldRuns:
		p.runs, err = decodeRuns(f.Bytes)
	case fieldDelayedCount:
		p.delayed = int64(f.Value)
	case fieldDeadLetterCount:
		p.deadLetters = int64(f.Value)
	case fieldLatestTime:
		p.latestTime = int64(f.Value)
	case fieldChecksum:
		p.checksum = f.Value
	case fieldHeldThrough:
		p.heldThrough = int64(f.Value)
	}
	return err
}

func decodeRuns(b []byte) (rs runs, err error) {
	var end int64
	for len(b) > 0 {
		var n [3]int64
		if b, err = readNumbers(b, n[:]); err != nil {
			return nil, err
		}
		first := end + n[0]
		end = first + n[1]
		rs.add(run{first: first, last: end - 1, deliveries: int16(n[2])})
	}
	return rs, nil
}

func decodeReferences(b []byte) (references []reference, err error) {
	for len(b) > 0 {
		var r reference
		if r, b, err = readReference(b); err != nil {
			return nil, err
		}
		references = append(references, r)
	}
	return references, nil
}

func readReference(b []byte) (r reference, rest []byte, err error) {
	var n [4]int64
	rest, err = readNumbers(b, n[:])
	return reference{offset: n[0], time: n[1], deliveries: int16(n[2]), reason: Reason(n[3])}, rest, err
}
