package tablescan

// ExceptionKind says in which way a comparison does not cover a column.
type ExceptionKind string

// The kinds of exceptions.
const (
	LeftOut  ExceptionKind = "left-out" // the column, or a part of each value, is not compared
	Replaced ExceptionKind = "replaced" // some values are compared with what the target has in their place
)

// Exception is a way in which a target may differ from its source, although the digests of their rows are equal.
type Exception struct {
	Kind   ExceptionKind `json:"kind"`
	Column string        `json:"column"`
	Reason string        `json:"reason"`          // has no value of any row
	Count  int64         `json:"count,omitempty"` // of the values that were replaced, or that lack a part; 0: all
}
