// Package webhook has what webhooks need in both directions.
//
//   - signature.go signs requests as Standard Webhooks specifies.
//   - inbound.go verifies the requests of other services over their raw bodies, and turns them into events.
package webhook
