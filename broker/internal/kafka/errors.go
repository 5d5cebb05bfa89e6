package kafka

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// noError is the error code of success.
const noError int16 = 0

// errorCode returns Kafka's error code for an error.
func errorCode(err error) int16 {
	var (
		kafkaError    *kerr.Error
		batchError    *batch.Error
		sequenceError *queue.SequenceError
		offsetError   *store.OffsetError
		corruptError  *commitlog.CorruptError
	)
	switch {
	case err == nil:
		return noError
	case errors.As(err, &kafkaError):
		return kafkaError.Code
	case errors.As(err, &batchError):
		return batchError.Code

	case errors.As(err, &sequenceError):
		switch sequenceError.Kind {
		case queue.FencedEpoch:
			return kerr.InvalidProducerEpoch.Code
		case queue.InTransaction:
			return kerr.InvalidTxnState.Code
		}
		return kerr.OutOfOrderSequenceNumber.Code

	case errors.Is(err, access.ErrOpen):
		return kerr.SecurityDisabled.Code
	case errors.Is(err, access.ErrDenied):
		return kerr.ClusterAuthorizationFailed.Code
	case errors.Is(err, access.ErrInvalid):
		return kerr.InvalidRequest.Code

	case errors.As(err, &offsetError):
		return kerr.OffsetOutOfRange.Code
	case errors.Is(err, store.ErrTooLarge):
		return kerr.MessageTooLarge.Code
	case errors.Is(err, store.ErrNoQueue):
		return kerr.UnknownTopicOrPartition.Code
	case errors.Is(err, store.ErrStorage):
		return kerr.KafkaStorageError.Code

	case errors.As(err, &corruptError), index.IsDamage(err):
		// Every client reports this code to its user. Other codes would describe the error better, but some clients
		// silently retry after them: franz-go, and with it our own sinks, after CORRUPT_MESSAGE, and Java's consumer
		// after UNKNOWN_SERVER_ERROR.
		return kerr.InvalidRecord.Code

	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return kerr.RequestTimedOut.Code
	}
	return kerr.UnknownServerError.Code
}

// errorMessage returns the message of an error for responses that have one, nil without an error. It leaves
// out the name of Kafka's error code: the code is next to the message, and clients show their own name for
// it.
func errorMessage(err error) *string {
	if err == nil {
		return nil
	}

	message := err.Error()
	if kafkaError, ok := errors.AsType[*kerr.Error](err); ok {
		if before, ok := strings.CutSuffix(message, kafkaError.Error()); ok {
			message = before + kafkaError.Description
			if before != "" && kafkaError == kerr.InvalidPartitions { // its description fits only one of its causes
				message = strings.TrimSuffix(before, ": ")
			}
		}
	}

	// A string has at most 32,767 bytes, and the message may quote a name of that length.
	const maxBytes = 32_000
	return new(shorten.Middle(message, maxBytes, "…"))
}

// partitionErrorMessage is errorMessage for one of many partitions. It leaves out the middle of a long message, which may
// quote a name from the request.
func partitionErrorMessage(err error) *string {
	const maxBytes = 320

	message := errorMessage(err)
	if message == nil || len(*message) <= maxBytes {
		return message
	}
	return new(shorten.Middle(*message, maxBytes, "…"))
}
