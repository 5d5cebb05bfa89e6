// Package kafka serves Kafka's protocol. It decodes requests, calls the store, the registry of topics and the
// coordinators of groups and transactions, and encodes what they return. It keeps no state that must survive a restart.
//
// # How a request is served
//
// On a listener with TLS or SASL, the client first logs in (login.go, sasl.go). Then each connection has three goroutines
// (conn.go):
//
//   - The reader reads one request after the other (requestreader.go).
//   - The handler decodes a request (decode.go) and calls the function that apis.go names for it. There is one file for
//     each family of requests, such as produce.go, groups.go or configs.go.
//   - The writer sends the responses (send.go), and encodes those that were not complete before (encode.go).
//
// Most requests are complete when their function returns. So a Fetch that waits for records, or a JoinGroup
// that waits for other members, holds up later requests of the same connection, as in Kafka. Produce, OffsetCommit and
// most requests of transactions only begin to write in the handler. The writer then waits until their data is as safe
// as it has to be, so many of them can be in flight on one connection.
//
// # What is limited
//
// No client may exhaust the broker's memory, and a client that uses a lot may hardly slow down the others. So there are
// limits for each listener, for each connection, and for all connections together.
//
// A listener limits the number of its connections, the size of a request, and how long a client may take to send a
// request, to read a response, or to be silent (Limits).
//
// A connection can have only so many requests in flight, and only so many bytes of them (Limits). Two of them may be
// Fetches. Of other large responses, 1 MiB may wait until the client reads them.
//
// All connections together have three budgets of memory:
//
//   - Requests, 128 MiB (queued.max.request.bytes). This is what it takes to receive a request, to decode it and to
//     answer it. A request that finds no memory waits, and meanwhile the broker reads nothing else from its connection.
//     After 30 seconds without memory, or earlier if requests wait for each other, the connection ends.
//   - Responses to Fetch, 128 MiB. A Fetch never waits for memory: while little is left, it returns fewer records
//     (fetchbudget.go).
//   - Other large responses, half as much as for requests, such as the Metadata of all topics.
//     A response that finds no memory waits as a
//     request does, and ends its connection if none comes.
//
// The first and the third budget follow the same rules, which are in budget.go. The most important one is that each
// connection can always use 32 KiB. So heartbeats and other small requests never wait for large ones. estimates.go
// says how much memory a request and its response need, and reservation.go reserves and releases it. Before a request
// is decoded, layout.go counts its elements and tagged fields, since these can take a hundred times their size.
//
// A handler may copy much of the broker's state before it knows the size of its response. So all requests but Produce,
// Fetch and Heartbeat are handled in turns, of which a user has four, and all but super users sixteen together
// (turns.go). The response is encoded within the turn, and its real size is charged. Nobody waits for memory or for
// other clients in a turn: a request that only reads drops its response, waits for the memory, and is handled again.
//
// Quotas limit the bytes and the time of a user or a client (throttle.go). A connection ends with its session: when its user is
// disabled, or its token or certificate is no longer valid (sessions.go).
//
// Finally, refused requests and broken connections cause only a few lines of each kind a second in the log
// (logging.go).
//
// # Invariants
//
//  1. Responses leave a connection in the order of its requests.
//  2. A request that can't be decoded, or whose kind or version is not supported, ends its connection and nothing else.
//     The only exception is an ApiVersions of a newer version, which is answered as KIP-511 demands.
//  3. Everything that a client can make grow is limited.
//  4. Every handler asks isAllowed before it shows or changes topics, groups, transactions or settings. rights.go
//     says for what.
//  5. Arrays and bytes in responses are empty and not null, unless null has a meaning: librdkafka and Java's clients
//     fail on null.
//
// # Limits for each user
//
// docs/operation/multi-tenancy.md has the limits that settings control. These are fixed, or follow from those.
//
//   - Large responses share half of queued.max.request.bytes, and at least 16 MiB. One at a time may exceed half of that,
//     up to twice that memory, or eight times for a super user. A request for more ends its connection.
//   - A user may have one fetch for each CPU that copies a batch beyond the memory for responses. That is a batch above 2
//     MiB, or above 64 KiB once the memory is used up. The same number applies to searches by time.
//   - A group's name counts for each committed offset with what it has beyond 100 bytes. Its length times the number of
//     offsets is at most 16 MiB.
//   - A user's joins may cause 128 MiB of writes, and then 1 MiB a second, since a group is stored whole.
//   - An open transaction has 16 groups. Open transactions have 500,000 partitions for one user and 1,750,000 for all, plus
//     250,000 for super users. Adding to one writes what is new and up to 2 KiB more, which no quota counts.
//   - Before authentication, a client may send a few requests of 64 KiB. The reasons in penstock_broker_refusals_total are
//     login_request_size and login_requests.
//   - A string in a request has 32,767 bytes, and a decoded request 64 MiB (request_undecodable).
//   - A request or response that hardly moves ends its connection (read_timeout, write_timeout, slow_client).
//   - The reasons for the configurable limits are connections, connections_per_address, connections_per_user,
//     connection_rate, connection_rate_per_address, pending_logins, login_timeout, request_size and request_memory.
package kafka
