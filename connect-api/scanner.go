package connectapi

import "context"

// Scanner is a session in which the worker reads one replicated table. Package tablescan has its requests. Packages cdc and
// replica implement it, so a connector rarely does. Its methods are never called at the same time.
type Scanner interface {
	// Scan carries out a request. It may call send with parts of the response, and returns the rest. An error ends the session.
	Scan(ctx context.Context, request []byte, send func(data []byte) error) (result []byte, err error)

	// Close ends the session.
	Close(ctx context.Context) error
}

// ScanOpener is a [SourceTask] whose tables can be read and repaired while it runs. OpenScanner may be called at the same time
// as any other method. A session must fail once its task is closed.
type ScanOpener interface {
	OpenScanner(ctx context.Context) (Scanner, error)
}
