package tablescan

// Problem is why a request can't be carried out, although nothing has failed. Its message has no value of any row.
type Problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (p *Problem) Error() string { return p.Message }

// Is reports whether the target is a problem with the same code.
func (p *Problem) Is(target error) bool {
	other, isProblem := target.(*Problem)
	return isProblem && (other.Code == p.Code || other.Code == ErrUnsupported.Code && p.Code == ErrNoRows.Code)
}

// The problems. They may be wrapped.
var (
	ErrMissing     = &Problem{"missing", "the target does not have the table"}
	ErrAltered     = &Problem{"altered", "somebody has altered the target's table"}
	ErrChanged     = &Problem{"changed", "the table is being altered or resynced"}
	ErrUnsupported = &Problem{"unsupported", "it can't be verified"}
	ErrNoRows      = &Problem{"no-rows", "there is nothing to compare"} // it is also an ErrUnsupported
	ErrNoKey       = &Problem{"no-key", "single rows of a table without a key can't be repaired"}
)
