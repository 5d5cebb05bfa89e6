// Package buffer keeps large byte buffers, such as those of requests and responses, so that they can be used again.
//
// sync.Pool is no help here. Garbage collections empty it, and they are frequent in a broker with a small heap. Making
// a buffer of this size anew costs more than what it is used for, because its memory has to be mapped and cleared.
package buffer
