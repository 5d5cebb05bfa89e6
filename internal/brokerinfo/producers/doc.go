// Package producers measures what each client has recently written to each topic: its rate, its errors, and its
// latency in the broker. All listeners report to one [Tracker], which the REST API reads. Nothing is stored.
package producers
