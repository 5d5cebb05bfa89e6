// Package columntypes reads the types that a pipeline file names, and gives values those types.
//
// A [Type] encodes a text exactly, or refuses it. The source's engine uses that for extract. The sink's engine uses a
// [Cast] for the key types of a target that has no server to convert values, such as a lake. Such a target sees only the
// chosen type, as if the source had it.
//
// A cast also turns a stored value back into the text that the source has. So verify, repairs and erasures compare
// the source's own values, and the source knows nothing of casts.
package columntypes
