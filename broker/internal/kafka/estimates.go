package kafka

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file estimates how much memory requests and responses take. Most requests are lists of names and numbers, which
// take many times their size when they are decoded and answered. A Produce is different: it consists mostly of records,
// which are not decoded.

// The sizes of the largest requests: see maxRequestBytes.
const (
	maxPartitionListBytes = 4 << 20 // requests that can list all partitions which a client uses
	maxOtherRequestBytes  = 1 << 20
)

// maxProduceElements limits the topics, partitions and tagged fields of one Produce.
const maxProduceElements = 100_000

// Memory that it takes to decode and answer a request: see estimateRequestMemory.
const (
	partitionListFactor = 16  // for each byte of the most frequent requests that list partitions or members
	otherRequestFactor  = 32  // for each byte of any other request but Produce
	produceElementBytes = 512 // for each topic and partition of a Produce, besides its records
)

// Memory that the contents of a request take, however few bytes they have in it: see estimateFurtherMemory.
const (
	answerBytes       = 200 // the answer to an element of an array
	numberAnswerBytes = 120 // the answer to a number in an array, such as a partition
	tagBytes          = 512 // a tagged field, for which the decoder makes a map

	// maxDenseRequestMemory limits a request that takes more than its size suggests.
	maxDenseRequestMemory = 64 << 20
)

// Memory that an item of a response takes, as a structure and encoded.
const (
	metadataPartitionBytes = 150
	logDirPartitionBytes   = 80
	configBytes            = 250 // a setting in DescribeConfigs and CreateTopics
	configWithDetailsBytes = 600 // a setting in DescribeConfigs with documentation or synonyms
	groupMemberBytes       = 250 // in DescribeGroups and JoinGroup, without its metadata and assignment
	listedNameBytes        = 200 // in lists of groups, transactional ids and resources, without a long name
	producerBytes          = 120 // in DescribeProducers
	txnPartitionBytes      = 20  // a partition number in DescribeTransactions, in a list that grows by doubling
	partitionErrorBytes    = 400 // an error with its message
)

// maxRequestBytes returns how large a request of a kind may be. There is also a limit for requests of all kinds:
// Limits.RequestBytes.
func maxRequestBytes(key kmsg.Key) int {
	switch key {
	case kmsg.Produce:
		return math.MaxInt32
	case kmsg.Fetch, kmsg.ListOffsets, kmsg.Metadata, kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.JoinGroup, kmsg.SyncGroup,
		kmsg.DeleteRecords, kmsg.OffsetForLeaderEpoch, kmsg.AddPartitionsToTxn, kmsg.TxnOffsetCommit,
		kmsg.ShareFetch, kmsg.ShareAcknowledge:
		return maxPartitionListBytes
	}
	return maxOtherRequestBytes
}

// estimateRequestMemory returns how much memory a request of a kind and size takes while it is decoded and answered,
// including its encoded form. Some take more, depending on their content: see estimateFurtherMemory.
func estimateRequestMemory(key kmsg.Key, size int) int64 {
	switch key {
	case kmsg.Produce:
		return int64(size)
	case kmsg.Fetch, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.JoinGroup, kmsg.SyncGroup:
		return int64(size) * partitionListFactor
	}
	return int64(size) * otherRequestFactor
}

// estimateFurtherMemory returns how much memory a request takes beyond estimateRequestMemory, because of what it
// holds. It refuses one that has far more elements than any client sends at once.
func estimateFurtherMemory(key kmsg.Key, size int, c contents) (int64, error) {
	if key == kmsg.Produce {
		elements := c.elements + c.tags
		if elements > maxProduceElements {
			return 0, fmt.Errorf("it names more than %d topics and partitions", maxProduceElements)
		}
		return elements * produceElementBytes, nil
	}

	memory := int64(size) + c.decodedBytes + c.elements*answerBytes + c.numbers*numberAnswerBytes + c.tags*tagBytes
	further := max(memory-estimateRequestMemory(key, size), 0)
	if further > 0 && memory > maxDenseRequestMemory {
		return 0, fmt.Errorf("its %d elements and tagged fields would take more than %d MiB: ask for less at once",
			c.elements+c.numbers+c.tags, maxDenseRequestMemory>>20)
	}
	return further, nil
}
