// Package peer has the calls that only workers may make to each other. They are signed with the session key of the
// group, as in Kafka Connect's protocol "sessioned" (KIP-507).
//
// The package makes and checks signatures, which the configuration keys inter.worker.* determine. It has a client for
// the two such calls that our workers make: handing the task configurations of a connector to the leader, who writes
// them, and asking the source of a pipeline for ranges to load. The caller has to know the other worker, and the session key.
//
// Kafka Connect's signature covers only the body. So our workers also add [ForwardedHeader] to each of their calls, which says for
// whom it is made, and can't be used for another call or a second time. A worker with users requires it.
package peer
