package replica

// MaxLeftOutRows is how many rows a table may leave out. It fails if its target refuses more.
const MaxLeftOutRows = 1000

// RefusalError is the error of a target that has refused some rows. It may be returned with [Step.MayLeaveOut], [Load.MayLeaveOut]
// and [Step.LeftOut], unless the target is a [RangeCommitter]. The State is not stored.
//
// If it has Rows, the target has written all other rows, unless there are more than [MaxLeftOutRows]. The next call deletes the
// refused ones, also in a writer of ranges. Without Rows, the cause is not in the values of a row, and the table fails.
type RefusalError struct {
	Err  error
	Rows []RefusedRow
}

func (e *RefusalError) Error() string { return e.Err.Error() }

// RefusedRow is a row that a target has refused for its values.
type RefusedRow struct {
	Batch  *Batch
	Row    []byte // one of the batch's
	ID     string // by which the target knows it, see [Step.LeftOut]
	Reason string // as the server has given it
}
