// Package approvals stores the changes that users ask for, and the decisions about them. Package rest checks the
// permissions, and carries approvals out.
//
// Requests are in a compacted topic with one partition, which is created at the first use; see docs/internals/formats/requests.md.
// Any worker may write to it. No record is ever replaced, so a request can't be edited.
//
// Each decision has a key of its own, and the first one in the topic counts. A worker writes its decision, reads the
// topic up to there, and goes on only if its decision was the first. So an approval is carried out at most once, even
// if two workers get one at the same moment.
package approvals
