package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/runtime/schemas"
)

const (
	// changeTimeout limits the total time of a change, including waits and retries.
	changeTimeout = 30 * time.Second

	// maxRetryPause bounds the pause after another worker has taken the right to write. The pause is random, so that two
	// workers do not take it from each other again and again.
	maxRetryPause = 100 * time.Millisecond

	// maxRecordSize is Kafka's default message size limit, less room for the record batch's overhead.
	maxRecordSize = 1_000_000
)

// change writes the records that decide returns. decide returns no records if there is nothing to do, and an error if
// the change is not allowed. It may be called several times, each time after the topic was read to its end. All other
// changes wait for it, so it must neither parse nor compare schemas.
func (r *Registry) change(ctx context.Context, decide func() ([]table.Record, error)) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()

	// A call that changes nothing must not take the right to write from another worker.
	if err := r.readToEnd(ctx); err != nil {
		return err
	}
	if records, err := decide(); err != nil || len(records) == 0 {
		return err
	}

	if err := r.writing.Lock(ctx); err != nil {
		return schemas.Errorf(schemas.StoreTimedOut,
			"Nothing was changed: an earlier change of the registry does not end: %v", err)
	}
	defer r.writing.Unlock()

	for {
		err := r.tryChange(ctx, decide)
		if !errors.Is(err, table.ErrFenced) {
			return err
		}
		if !wait.Sleep(ctx, rand.N(maxRetryPause)) {
			return schemas.Errorf(schemas.StoreTimedOut,
				"Nothing was changed: other workers keep writing to the registry: %v", err)
		}
	}
}

// tryChange returns [table.ErrFenced] if another worker took the right to write before the change was written.
func (r *Registry) tryChange(ctx context.Context, decide func() ([]table.Record, error)) error {
	if r.writer == nil || r.writer.Err() != nil {
		r.closeWriter()
		topic, err := r.topic(ctx)
		if err != nil {
			return err
		}
		if err := r.skipLostIDs(ctx); err != nil {
			return err
		}

		writer, err := topic.AcquireWriter(ctx, r.clients, "penstock-schema-registry-"+r.spec.Name)
		if err != nil {
			return schemas.Errorf(schemas.StoreFailed, "Nothing was changed: %v", err)
		}
		r.writer = writer
	}
	if err := r.readToEnd(ctx); err != nil {
		return err
	}

	records, err := decide()
	if err != nil || len(records) == 0 {
		return err
	}
	for _, record := range records {
		if size := len(record.Key) + len(record.Value); size > maxRecordSize {
			return schemas.Errorf(schemas.SchemaTooLarge,
				"The schema takes %d bytes in the registry's topic, and at most %d are possible", size, maxRecordSize)
		}
	}

	err = r.writer.WriteApplied(ctx, records...)
	if err == nil || errors.Is(err, table.ErrFenced) {
		return err
	}
	return schemas.Errorf(schemas.StoreFailed, "The change may still take effect: %v", err)
}

func (r *Registry) closeWriter() {
	if r.writer != nil {
		r.writer.Close()
		r.writer = nil
	}
}

// readToEnd waits until the view has everything that was written before.
func (r *Registry) readToEnd(ctx context.Context) error {
	topic, err := r.topic(ctx)
	if err != nil {
		return err
	}
	if err := topic.ReadToEnd(ctx); err != nil {
		return schemas.Errorf(schemas.StoreTimedOut, "The schema registry can't read its topic: %v", err)
	}
	return nil
}

// marshalPlain is json.Marshal without the escapes for HTML.
func marshalPlain(v any) ([]byte, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, fmt.Errorf("encoding %T: %w", v, err)
	}
	return []byte(strings.TrimSuffix(text.String(), "\n")), nil
}
