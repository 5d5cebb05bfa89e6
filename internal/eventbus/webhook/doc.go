// Package webhook has what webhooks need in both directions.
//
//   - allowlist.go decides which addresses may be called. The decision is a function of a name, an address and a port,
//     and the dialer asks it about each address just before it connects. So a name can't be pointed elsewhere later.
//   - signature.go signs requests as Standard Webhooks specifies.
//   - inbound.go verifies the requests of other services over their raw bodies, and turns them into events.
package webhook
