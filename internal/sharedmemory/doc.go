// Package sharedmemory provides memory that a worker and a plugin can both access. The worker writes the rows
// of a batch there, and the plugin reads them in place, so that they don't have to be copied through a
// socket.
//
// A [Region] is divided into slots of equal size. It is backed by a file without a name, which exists for as
// long as a process has it mapped. The plugin protocol decides who may access which slot at what time (see
// docs/internals/formats/plugin-protocol.md): never both sides at once, and there is always a message between their
// accesses. Loads share regions among three processes, by the rules in package internal/pipeline/load.
//
// Invariants
//
//	I1  The size of the file is sealed. Otherwise the other process could truncate it, and an access to the mapped
//	    memory would crash.
//	I2  The worker's mapping lives for as long as something refers to the region, and the plugin's until Close.
//	I3  A slot takes memory only from the first write to it until Discard.
package sharedmemory
