// Package targetloss notices that a sink's target has come back empty, or with older data.
//
// The sink keeps a counter in the target, and increments it when it gets partitions and after each batch. A result that is
// not above the one before shows that the target has lost writes. All tasks of a connector share the counter.
package targetloss
