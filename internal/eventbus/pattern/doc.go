// Package pattern matches JSON events against patterns in the language of AWS's event-ruler.
//
// [Parse] turns a pattern into alternatives, one for each way to choose among its $or lists. An alternative has
// conditions that must all hold, and a condition has a path and tests of which one must pass (tests.go).
//
// A [Matcher] holds many patterns. It files each alternative under the index keys of the condition whose keys are
// rarest so far (index.go). To match an event, it collects the values at all paths that patterns name in one walk,
// looks up their keys, and evaluates only the alternatives that it finds there (evaluate.go).
//
// # Invariants
//
//	I1  The index only narrows the search: a value that passes a test has that test's key.
//	I2  The values that satisfy an alternative never come from different elements of one array.
//	I3  The work for one alternative and one event is bounded; beyond that the result is [ErrTooCostly].
package pattern
