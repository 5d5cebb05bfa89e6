// Package objstore is the interface to object stores, for tiered storage and for all connectors.
//
// A [Bucket] has the few requests that all clouds share. The packages s3, gcs and azure below this one implement it, each with
// its cloud's library, so a program links only the stores that it imports. [ParseLocation] reads the URLs of all three.
//
// # Invariants
//
//	I1. An object appears whole and durable, or not at all. A request sees the outcome of all that have returned before it.
//	I2. A request that has failed may have had its effect, or may still have it.
//	I3. A conditional write is never repeated if it may have taken effect. The second attempt would take the object of the
//	    first for that of another writer.
//	I4. fs.ErrNotExist is about one object. Where the store tells them apart, a missing bucket is [ErrNoBucket].
//	I5. No error holds a credential.
package objstore
