package policy

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// The keys that other packages read, too.
const (
	DeadLetterTopicKey    = "errors.deadletterqueue.topic.name"
	DeadLetterReplicasKey = "errors.deadletterqueue.topic.replication.factor"
	ContextHeadersKey     = "errors.deadletterqueue.context.headers.enable"
	LogContentKey         = "errors.log.include.messages"
)

// keyGroup is the group under which forms show the keys.
const keyGroup = "Error Handling"

// Keys returns the configuration keys of the error policy.
func Keys() []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{
		{
			Name:    retryTimeoutKey,
			Type:    connectapi.LongConfig,
			Default: new("0"),
			Min:     new(-1.0),
			Width:   connectapi.MediumWidth,
			Display: "Retry Timeout for Errors",
			Doc: "How long (ms) a task tries again before it fails, after an error that its connector marks as retriable " +
				"or while a schema registry cannot be reached; 0 or -1: without limit. No record is skipped for such an error.",
		},
		{
			Name:    retryMaxDelayKey,
			Type:    connectapi.LongConfig,
			Default: new("60000"),
			Min:     new(0.0),
			Width:   connectapi.MediumWidth,
			Display: "Maximum Delay Between Retries for Errors",
			Doc:     "Longest backoff (ms) between two attempts; it doubles from 100 ms. Less than 100 counts as 100.",
		},
		{
			Name:    "errors.tolerance",
			Type:    connectapi.StringConfig,
			Default: new("none"),
			OneOf:   []string{"none", "all"},
			Width:   connectapi.ShortWidth,
			Display: "Error Tolerance",
			Doc:     "What happens when a record fails. none: the task fails; all: the record is skipped.",
		},
		{
			Name:    "errors.log.enable",
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Width:   connectapi.ShortWidth,
			Display: "Log Errors",
			Doc:     "Whether each record that fails is logged. A skipped one always is, unless a dead letter with context headers has it.",
		},
		{
			Name:    LogContentKey,
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Width:   connectapi.ShortWidth,
			Display: "Log Error Details",
			Doc:     "Whether the log line of a record that fails has its timestamp, and the first 1,000 bytes of its key, value and headers.",
		},
	}
	keys = append(keys, deadLetterQueueKeys()...)

	for i := range keys {
		keys[i].Importance = connectapi.Medium
		keys[i].Group = keyGroup
	}
	return keys
}

func deadLetterQueueKeys() []connectapi.ConfigKey {
	return []connectapi.ConfigKey{
		{
			Name:       DeadLetterTopicKey,
			Type:       connectapi.StringConfig,
			Default:    new(""),
			Display:    "Dead Letter Queue Topic Name",
			Validators: []func(any) error{kafka.CheckTopicName},
			Doc:        "Topic for records that failed; empty: none.",
		},
		{
			Name:    DeadLetterReplicasKey,
			Type:    connectapi.ShortConfig,
			Default: new("3"),
			Display: "Dead Letter Queue Topic Replication Factor",
			Doc:     "Replication factor the topic is created with.",
		},
		{
			Name:    ContextHeadersKey,
			Type:    connectapi.BooleanConfig,
			Default: new("false"),
			Display: "Enable Error Context Headers",
			Doc:     "Whether headers that say what failed are added to those records. A source always adds them.",
		},
	}
}
