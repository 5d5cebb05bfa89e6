// Package errs has the errors that a worker returns to whoever called it on behalf of a user. Each has a
// kind, by which the caller decides how to react. The REST interface makes an HTTP status of it.
//
// A worker also returns errors without a kind, such as those of a Kafka client. Unless the method says more about
// them, it is not known whether the call has had an effect.
package errs
