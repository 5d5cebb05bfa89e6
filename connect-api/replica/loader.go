package replica

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// Loader is a [Target] whose tables can be loaded by many writers at once, in any number of processes. Its sink declares
// [connectapi.Capabilities.LoadsRanges], and offers NewSession.
//
// A Loader must allow calls for different tables at the same time. A slow step of one table, such as a Swap, then goes on in the
// background while the other tables keep streaming. During a resync, Write and Alter are also called for the table itself, while
// writers fill its staging table.
type Loader interface {
	Target

	// OpenRanges returns a writer for some ranges of a load. It is called in a session of its own, on a target that has only
	// inspected the table. Its errors, and those of the writer, mean the same as those of other methods.
	OpenRanges(ctx context.Context, l *Load) (RangeWriter, error)
}

// Load describes a load to a writer. Its table exists, since the sink has called Create or Stage with [Step.AwaitsRanges].
type Load struct {
	Table      *Table
	Generation int64 // tells the load from all others of the table, and grows

	// Server is set if several servers share the table. Each may have a load at the same time, with keys of its own.
	Server string

	// MayOverlap says that the table may have rows with the keys of the ranges. The batches then have the Op Upsert.
	MayOverlap bool

	MayLeaveOut bool // see [Step]

	// IsCurrent reports whether the load takes ranges, if the table has a stored state. A writer that was given up may be late, when
	// changes have been applied already or the table is loaded again. So a writer checks this in the transaction of its rows, or
	// without transactions before each request, and returns [ErrLoadEnded] if it is false.
	IsCurrent func(State) bool
}

// ErrLoadEnded is the error of a [RangeWriter] whose load takes no more ranges.
var ErrLoadEnded = errors.New("the table's load takes no more rows")

// RangeWriter writes ranges of a table. The ranges of a load have no key in common, but any of them may be written again after a
// failure, and then with other rows. A target copes with that in one of these ways:
//
//   - It only prepares the rows, as in files, and is a [RangeCommitter].
//   - It stores the number of each range in the transaction of its rows, and leaves out a range that it has already.
//   - It replaces rows by their keys, whatever the Op is.
type RangeWriter interface {
	// Add writes rows of the range with a number. The Op of the batch is Append or Upsert, and the batch is valid during the call.
	Add(ctx context.Context, number int64, b *Batch) error

	// EndRange follows the last rows of each range, also of one that has none. It reports whether the writer wants further ranges
	// before its Commit, as it does while its file is small.
	EndRange(ctx context.Context, number int64) (wantsMore bool, err error)

	// Commit makes all ranges durable. It returns what [RangeCommitter.CommitRanges] needs, or nil. Only Close follows it.
	Commit(ctx context.Context) (receipt []byte, err error)

	// Close discards what is not committed. It must keep what a receipt names.
	Close()
}

// RangeWriterFunc is the [RangeWriter] of a target that stores each batch at once, and replaces rows by their keys.
type RangeWriterFunc func(ctx context.Context, b *Batch) error

// Add calls f.
func (f RangeWriterFunc) Add(ctx context.Context, _ int64, b *Batch) error { return f(ctx, b) }

// EndRange does nothing.
func (RangeWriterFunc) EndRange(context.Context, int64) (wantsMore bool, err error) {
	return false, nil
}

// Commit does nothing.
func (RangeWriterFunc) Commit(context.Context) (receipt []byte, err error) { return nil, nil }

// Close does nothing.
func (RangeWriterFunc) Close() {}

// RangeCommitter is a [Loader] whose writers return receipts. It must have atomic writes.
type RangeCommitter interface {
	// CommitRanges adds the rows of some receipts to s.Table. It is like [Target.Write], and is repeated after the same errors. With
	// MayOverlap, they replace the rows that have their keys.
	CommitRanges(ctx context.Context, s *Step, receipts [][]byte, mayOverlap bool) error
}

// DecodeReceipt reads a receipt that is a JSON object, whose member "format" has the version of its format. It returns
// [ErrNeedsLoad] if the receipt is damaged or has another version, since its rows then have to be written again.
func DecodeReceipt[Receipt any](text []byte, format int) (receipt Receipt, err error) {
	var header struct {
		Format int `json:"format"`
	}
	if err = json.Unmarshal(text, &header); err == nil && header.Format != format {
		err = fmt.Errorf("it has the format %d", header.Format)
	}
	if err = cmp.Or(err, json.Unmarshal(text, &receipt)); err != nil {
		err = fmt.Errorf("%w: the receipt of a writer is damaged, or of a later release: %w", ErrNeedsLoad, err)
	}
	return receipt, err
}

// Indexer is a [Loader] that has work to do between the ranges of a load and the changes, such as building an index.
type Indexer interface {
	// EndRanges is called when the writers of s.Table have finished, before changes are applied to it. A load with many changes has
	// several rounds, and isLast is false if further ranges follow. It may be called more than once.
	EndRanges(ctx context.Context, s *Step, isLast bool) error
}

// HashIndexer is a [Target] whose tables may lack the index of their hashes until a row has to be found.
type HashIndexer interface {
	// IndexHashes builds the index of the column with [RoleHash], unless the table has it. It returns
	// [ErrPending] if a lock is in the way. Find must work without the index.
	IndexHashes(ctx context.Context, t *Table) error
}
