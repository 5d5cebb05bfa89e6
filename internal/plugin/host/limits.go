package host

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// Nothing that a plugin sends is trusted (I6). A number, size or id above its limit breaks the protocol: the
// call or the task fails with an error that names the plugin, what it has sent, and the limit. Only texts for
// people are cut instead, so that the reason of a failure is never lost. outputlog.go has the limits of
// stdout and stderr.
const (
	maxNonBatchBytes    = 16 << 20    // of a message that is no batch, such as a description or a schema
	maxNonBatchMemory   = 64 << 20    // about what such a message may take when it is decoded, in bytes
	maxHeaderBytes      = 512 << 10   // of the status of a call, which contains the text of its error up to three times
	maxConnectors       = 100         // of a binary
	maxConfigKeys       = 5000        // of a connector
	maxMetrics          = 200         // of a connector
	maxNameBytes        = 256         // of the name of a connector, configuration key, metric or topic
	maxTaskConfigBytes  = 512 << 10   // a task's configuration is stored as one record
	maxWaitingForBytes  = 1 << 10     // of the reason why a task waits
	maxPartitionBytes   = 64 << 10    // of a source partition
	maxOffsetBytes      = 512 << 10   // of a source offset, which is stored as one record
	maxHeaders          = 1 << 14     // of a record
	maxTopicRequests    = 64          // of a task: its requests to read topics that have not ended; one more fails the task
	maxPrinted          = 200         // bytes of the first line on stdout, in an error
	maxCredit           = 1 << 40     // bytes
	watchChangeInterval = time.Second // the shortest time between two calls of onChange by one Watch
)

// Limits of the memory that a task's schemas and routes, and its source partitions, take. Tests lower them.
var (
	maxAnnouncedMemory = wire.MaxAnnounced
	maxPartitionMemory = 128 << 20
)

var receiveLimits = connectpb.Limits{Bytes: maxNonBatchBytes, Memory: maxNonBatchMemory}

// decodingError returns why gRPC could not decode an answer, which includes that it exceeds a limit. It
// returns false for other errors.
func decodingError(err error) (reason string, ok bool) {
	s, isStatus := status.FromError(err)
	if !isStatus || s.Code() != codes.Internal {
		return "", false
	}
	return strings.CutPrefix(s.Message(), "grpc: failed to unmarshal the received message: ")
}

// checkDescriptions returns an error for descriptions that exceed the limits, or can't be used.
func checkDescriptions(m *connectpb.Descriptions) error {
	if n := len(m.Connectors); n > maxConnectors {
		return fmt.Errorf("it describes %d connectors, where at most %d are allowed", n, maxConnectors)
	}
	for _, d := range m.Connectors {
		if d.Name == "" || d.Kind == connectpb.Description_UNKNOWN {
			return fmt.Errorf("connector %q has no name, or is neither source nor sink", shorten.EndWithCount(d.Name, maxNameBytes))
		}
		if err := checkDescription(d); err != nil {
			return fmt.Errorf("connector %s: %w", shorten.EndWithCount(d.Name, maxNameBytes), err)
		}
	}
	return nil
}

func checkDescription(d *connectpb.Description) error {
	if n := len(d.Config); n > maxConfigKeys {
		return fmt.Errorf("it has %d settings, where at most %d are allowed", n, maxConfigKeys)
	}
	if n := len(d.OtherKeys); n > maxConfigKeys {
		return fmt.Errorf("it has %d patterns of other keys, where at most %d are allowed", n, maxConfigKeys)
	}
	if n := len(d.Metrics); n > maxMetrics {
		return fmt.Errorf("it has %d metrics, where at most %d are allowed", n, maxMetrics)
	}

	names := append([]string{d.Name, d.Version}, d.Aliases...)
	for _, key := range d.Config {
		names = append(names, key.Name)
	}
	for _, key := range d.OtherKeys {
		names = append(names, key.Pattern)
	}
	for _, metric := range d.Metrics {
		names = append(names, metric.Name)
	}
	for _, name := range names {
		if len(name) > maxNameBytes {
			return fmt.Errorf("a name of %d bytes, where at most %d are allowed: %s", len(name), maxNameBytes, shorten.EndWithCount(name, 40))
		}
	}
	return nil
}

// checkReportedMetrics returns an error if a report has too many values, or too long names.
func checkReportedMetrics(values map[string]float64) error {
	var taskValues, targetValues int
	for key := range values {
		metric, target := connectapi.SplitTargetMetric(key)
		if len(metric) > maxNameBytes {
			return fmt.Errorf("it reported a metric with a name of %d bytes, where at most %d are allowed",
				len(metric), maxNameBytes)
		}
		if len(target) > connectpb.MaxTargetBytes {
			return fmt.Errorf("it reported a target with a name of %d bytes, where at most %d are allowed",
				len(target), connectpb.MaxTargetBytes)
		}

		if target == "" {
			taskValues++
		} else {
			targetValues++
		}
	}

	if taskValues > maxMetrics {
		return fmt.Errorf("it reported %d metrics, where at most %d are allowed", taskValues, maxMetrics)
	}
	// Each metric may have one more value, for connectapi.OtherTargets.
	if limit := connectpb.MaxTargetValues + maxMetrics; targetValues > limit {
		return fmt.Errorf("it reported %d values for targets, where at most %d are allowed", targetValues, limit)
	}
	return nil
}

// checkTaskConfigs returns an error for configurations that are too many, or too large to be stored.
func checkTaskConfigs(configs []*connectpb.Config, maxTasks int) error {
	if len(configs) > maxTasks {
		return fmt.Errorf("it made %d tasks, where at most %d are allowed (tasks.max)", len(configs), maxTasks)
	}
	for i, config := range configs {
		size := 0
		for key, value := range config.Values {
			size += len(key) + len(value)
		}
		if size > maxTaskConfigBytes {
			return fmt.Errorf("the configuration of task %d has %d bytes, where at most %d are allowed",
				i, size, maxTaskConfigBytes)
		}
	}
	return nil
}

// creditBytes returns the bytes of rows that a plugin grants.
func creditBytes(m *connectpb.Credit) (int, error) {
	if m.GetBytes() > maxCredit {
		return 0, fmt.Errorf("it granted %d bytes of credit, where at most %d are allowed", m.GetBytes(), int64(maxCredit))
	}
	return int(m.GetBytes()), nil
}
