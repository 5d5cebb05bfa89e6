// Package slots looks after the replication slot: it checks that the slot can be used, confirms durable offsets ([Acks]),
// and watches how much WAL it keeps ([Monitor]).
package slots
