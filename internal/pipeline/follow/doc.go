// Package follow is the state machine of a consumer that follows one table stream.
//
// [State.Next] takes a record, and returns the next state and the actions that lead there. It decides which records are
// repeats, which loads concern the consumer, when a round ends, and when changes are missing. It does no input or output.
// Copies of tables (internal/pipeline/sink) and change events (internal/pipeline/eventwriter) both carry out its
// actions. Each has a stored state of its own, which it converts to and from a [State].
//
//	transition       from                  to
//	BeginLoad        any                   Copying, or InBlocks if the rows come in the stream
//	BeginReplay      Copying               Replaying
//	BeginRound       Replaying             Copying
//	EndLoad          Replaying, InBlocks   Streaming
//	NeedLoad         any but Copying       AwaitingLoad
//	AbandonLoad      any                   AwaitingLoad
//	BeginComparison  any                   Streaming with IsComparing, which each other transition clears
//
// An action can fail in the consumer's target, or show that the table needs a load. So a consumer makes each transition when it
// has carried out its action, and may make NeedLoad at any time.
package follow
