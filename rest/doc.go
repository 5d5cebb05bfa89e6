// Package rest serves the REST interface of Kafka Connect, that of Confluent's schema registry (schemas.go), and also
// /health, /metrics and alerts. It turns requests into calls of the [Worker] interface, and their results into JSON.
// Errors of a worker have a kind (package internal/errs), which decides the HTTP status of the answer.
//
// Each resource has a type for its handlers, in the file with its name. routes.go puts them together.
//
// Some calls must be answered by a certain worker: only the leader writes configurations, and only the worker
// that runs a connector or task restarts it. If another worker gets such a call, it forwards the call, and tries again while
// the group is rebalancing. So users may call any worker at any time.
//
// A connector of the class pipeline passes the same handlers, which then call an adapter for pipelines (pipelineconnectors.go).
//
// Differences from Kafka Connect are there to help users, and stay compatible. Malformed JSON is answered
// with 400 and the place of the mistake, not with 500. Reads never fail because of a rebalance.
//
// Every error has the body {"error_code", "message"}, and the same HTTP status as error_code. The schema registry
// has longer codes, of which the first three digits are the status. Only /health answers with its own body if the worker
// is not healthy.
//
// Each call passes one guard (guard.go). It finds out who the caller is (logins.go), checks the row of the call in the table of
// rights (rights.go), and writes a change into the audit log before it is made (changes.go). The caller's session is then in the
// context of the call. Another worker gets it in a signed header (peers.go), and checks the rights again. A connector or subject
// that the caller may not see is answered like one that does not exist. Without users, everybody may do everything.
//
// The calls below /api/v1 are our own. Those for the console (package console) answer from one shared view of the group
// (groupview.go), or look at topics and groups (topics.go). A browser logs in once and then has a cookie (cookies.go).
//
// A call that changes something is refused if a browser sends it from a page of another origin, unless the worker's
// configuration allows that. The size of headers and bodies and the time of each call are bounded.
//
// # Limits for tenants
//
// A tenant is a user who is not a super user. docs/operation/multi-tenancy.md has the main limits, and these are the others.
//
//   - A configuration has 3,000 settings with names of 2,000 bytes, 10,000 lines of secrets, and 1,000 references with 4
//     MiB of values. With an owner, it has 128 KiB of regular expressions.
//   - A user who may not alter the cluster has these concurrent requests: 2 that read connectors, 2 that change them, 1
//     that sends a schema or asks for a format, 64 that publish events, and 2 others. The rest wait, and get 503 after
//     30 seconds or beyond 256.
//   - A request has 200 headers and query parameters. Workers forward 20,000 requests of a user to each other worker in two
//     minutes, and fewer if many users do so.
//   - A tenant's new schema above 2 KiB, with its references, is first parsed in a child process with 5 seconds of CPU and
//     256 MiB. One is parsed at a time for a tenant, and two for all. A converter spends 5 more seconds of CPU on a schema
//     at most.
//   - A line in the log has 4 KiB for the error of a record, and 32 KiB for other texts.
package rest
